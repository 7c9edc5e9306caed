//! An in-memory disk for tests.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;

use super::Disk;

/// A disk that never crashes. Clones share the journal's file, but not the read position.
#[derive(Clone, Debug, Default)]
pub struct MemoryDisk {
    pub file: Rc<RefCell<Vec<u8>>>,
    pub second_file: Option<Vec<u8>>,
    /// The journals that were set aside.
    pub copies: Rc<RefCell<Vec<Vec<u8>>>>,
    /// The space available for the second file, in bytes.
    pub room: usize,
    /// How many bytes of `file` have been read.
    pub position: usize,
    /// The maximum bytes per `read_line`; `None` for no limit.
    pub max_read: Option<usize>,
}

impl MemoryDisk {
    /// Creates a disk that holds `journal` and has no room for a second file.
    pub fn with(journal: impl Into<Vec<u8>>) -> MemoryDisk {
        MemoryDisk {
            file: Rc::new(RefCell::new(journal.into())),
            ..MemoryDisk::default()
        }
    }

    /// The same disk, with `room` bytes free for a second file.
    pub fn with_room(self, room: usize) -> MemoryDisk {
        MemoryDisk { room, ..self }
    }
}

impl Disk for MemoryDisk {
    fn read_line(&mut self, line: &mut Vec<u8>) -> io::Result<bool> {
        let rest = &self.file.borrow()[self.position..];
        let length = rest
            .iter()
            .position(|&byte| byte == b'\n')
            .map_or(rest.len(), |position| position + 1);
        let length = length.min(self.max_read.unwrap_or(length));
        line.extend_from_slice(&rest[..length]);
        self.position += length;
        Ok(length > 0)
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let Some(second_file) = &mut self.second_file else {
            self.file.borrow_mut().extend_from_slice(bytes);
            return Ok(());
        };
        second_file.extend_from_slice(bytes);
        if second_file.len() > self.room {
            return Err(io::Error::other("no room"));
        }
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        Ok(())
    }

    fn create(&mut self) -> io::Result<()> {
        self.second_file = Some(Vec::new());
        Ok(())
    }

    fn discard(&mut self) {
        self.second_file = None;
    }

    fn rename(&mut self) -> io::Result<()> {
        *self.file.borrow_mut() = self.second_file.take().ok_or(io::ErrorKind::NotFound)?;
        Ok(())
    }

    fn keep_copy(&mut self, label: &str) -> io::Result<String> {
        self.copies.borrow_mut().push(self.file.borrow().clone());
        Ok(format!("journal.{label}"))
    }

    fn sync_folder(&mut self) -> io::Result<()> {
        Ok(())
    }
}
