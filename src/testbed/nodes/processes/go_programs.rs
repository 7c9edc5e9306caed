//! Recognises Go programs, which answer SIGQUIT with a dump of their goroutines. Other programs
//! would dump core.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufReader, Read};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::SystemTime;

use crate::nodes::locked;
use crate::nodes::procfs::list_members;

/// The header of a Go binary's build information starts with 0xff and these bytes, followed by the
/// pointer size. It is aligned to 16 bytes. See Go's `debug/buildinfo`.
const BUILD_INFO: &[u8] = b" Go buildinf:";

/// Whether each binary is Go's, by path and modification time. An interpreter can have 100 MB to
/// search, and `torture` asks after every failed play.
static KNOWN: Mutex<BTreeMap<(PathBuf, Option<SystemTime>), bool>> = Mutex::new(BTreeMap::new());

fn is_go_binary(path: &Path) -> bool {
    let Ok(mut file) = File::open(path).map(BufReader::new) else {
        return false;
    };
    let mut block = [0; 16];
    while file.read_exact(&mut block).is_ok() {
        if let [0xff, name @ .., 4 | 8, _] = block
            && name == BUILD_INFO
        {
            return true;
        }
    }
    false
}

/// Whether the executable at `path`, which may be a link, is a node written in Go.
fn is_go_node(path: &Path) -> bool {
    let binary = path.read_link().unwrap_or(path.to_owned());
    // `go run` is a Go program too, but not the node.
    if binary.ends_with("go/bin/go") {
        return false;
    }

    let modified = path.metadata().and_then(|file| file.modified()).ok();
    *locked(&KNOWN)
        .entry((binary, modified))
        .or_insert_with(|| is_go_binary(path))
}

/// Finds the Go processes in these groups, as (process, group) pairs. On Linux, that includes the
/// children of a script. Elsewhere only the leaders are known, which run `program`.
pub fn find_go_processes(groups: &[u32], program: &Path) -> Vec<(u32, u32)> {
    let mut members = Vec::from_iter(list_members(groups));
    if members.is_empty() {
        // A group has the ID of its leader.
        let leaders = groups.iter().map(|&group| (group, group));
        return leaders.filter(|_| is_go_node(program)).collect();
    }

    members.retain(|(process, _)| is_go_node(Path::new(&format!("/proc/{process}/exe"))));
    members
}
