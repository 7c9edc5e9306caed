//! The directories in which runs are kept.
//!
//! `./run.sh` uses `target/runs/<command>/`, where each run replaces the previous one. `hubcast` uses
//! `store/<workload>/<time>/`, as Maelstrom does, and [evicts](eviction) old runs. The links
//! `store/latest`, `store/current` and `store/<workload>/latest` point to the newest run as soon as it
//! starts. Some file systems have no symlinks, and a copy of `store` may have directories in their
//! place. The run then goes on without the link, or moves the directory aside, with a warning.
//!
//! `store/runs.js` records which runs are hubcast's, for eviction and for the [list of runs](index):
//!
//! ```text
//! hubcastRun("broadcast/20261218T051822.123Z");
//! hubcastPage("broadcast/20261218T051822.123Z/report.html", "PASS", "node.py");
//! ```

mod eviction;
pub mod index;
pub mod listing;

use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use crate::args::caller;
use crate::nodes::{Failure, with_path};
use eviction::{Kind, MAX_RUNS};
use listing::{Listed, RUN};

/// The folder of a run. No other run uses or deletes it before this value is dropped.
#[derive(Debug)]
pub struct RunFolder {
    /// The folder's path.
    pub path: PathBuf,
    /// The list of the runs in `store`; `None` if the folder is not there.
    list: Option<File>,
    /// What the user should know about eviction and about the links in `store`.
    pub warnings: Vec<String>,
    /// A lock of the system on an open file. It always ends with the process, and nodes do not
    /// inherit it.
    _lock: Option<File>,
}

impl RunFolder {
    /// Creates the folder for a run of this command. In `store` its parent has this `name`.
    ///
    /// # Errors
    ///
    /// [`Failure`] if the folder cannot be created, or if the same command is running here.
    pub fn new(command: &str, name: &str) -> Result<RunFolder, Failure> {
        let runs = caller::runs_folder();
        if caller::is_hubcast() {
            return RunFolder::new_in_store(&runs, name).map_err(|error| {
                let owner = fs::metadata(&runs).map(|folder| folder.uid());
                let hint = match owner {
                    // A container has often written to it as root.
                    Ok(user) if error.kind() == io::ErrorKind::PermissionDenied => {
                        format!("; it is owned by uid {user}")
                    }
                    _ => String::new(),
                };
                let error = with_path(&runs)(error);
                io::Error::new(error.kind(), format!("{error}{hint}")).into()
            });
        }
        Ok(RunFolder {
            _lock: Some(lock(&runs, command)?),
            path: runs.join(command),
            list: None,
            warnings: Vec::new(),
        })
    }

    fn new_in_store(store: &Path, name: &str) -> io::Result<RunFolder> {
        fs::create_dir_all(store)?;
        let mut list = File::options()
            .read(true)
            .append(true)
            .create(true)
            .open(store.join("runs.js"))?;
        // Each run has a shared lock. So if this process gets the exclusive one, there is no other
        // run.
        let mut warnings = Vec::new();
        if is_alone(&list) {
            if eviction::make_room(store, &mut list, Kind::of(name))? {
                warnings.push(format!(
                    "{} keeps only the last {MAX_RUNS} runs, so new runs delete old ones. \
                     Copy any you want to keep elsewhere",
                    store.display()
                ));
            }
            list.unlock()?;
        }
        // Some file systems have no locks. There the user must not start two runs at the same time.
        let _ = list.lock_shared();
        fs::create_dir_all(store.join(name))?;
        let (run, time) = loop {
            let time = time_name(UNIX_EPOCH.elapsed().unwrap_or_default());
            let run = format!("{name}/{time}");
            match fs::create_dir(store.join(&run)) {
                Ok(()) => break (run, time),
                Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
                Err(_) => std::thread::sleep(Duration::from_millis(1)),
            }
        };
        writeln!(list, "{RUN}{run}\");")?;
        index::write(store)?;
        let mut links = vec![(store.join(name).join("latest"), time.as_str())];
        // After a story or a session, `store/latest` is still the run that the user is investigating.
        let text = fs::read_to_string(store.join("runs.js"))?;
        let is_test = Kind::of(name) == Kind::Test;
        let newest_test = if is_test {
            Some(run.as_str())
        } else {
            let mut runs = eviction::listed_runs(store, &text).into_iter();
            runs.rfind(|run| Kind::of(eviction::name_of(run)) == Kind::Test)
        };
        for link in ["current", "latest"].map(|link| store.join(link)) {
            let is_dangling = link.is_symlink() && !link.exists();
            match newest_test {
                Some(run) if is_test || is_dangling => links.push((link, run)),
                None if is_dangling => drop(fs::remove_file(link)),
                _ => {}
            }
        }
        let mut warning = None;
        for (link, run) in links {
            // Usually all links have the same problem, so one text is enough.
            warning = set_link(&link, run).or(warning);
        }
        warnings.extend(warning);
        Ok(RunFolder {
            path: store.join(run),
            list: Some(list),
            warnings,
            _lock: None,
        })
    }

    /// Adds a link to the list of runs to a page in the subdirectory `part`.
    pub fn add_links(&self, part: &str, page: String) -> String {
        let index = self.list.as_ref().and_then(|_| index_path(self.store()));
        let name = index.as_deref().and_then(Path::file_name);
        let (Some(name), Some((before, after))) = (name, page.rsplit_once("</body>")) else {
            return page;
        };
        format!(
            "{before}<script data-index=\"{}\" data-depth=\"{}\">\n{}</script>\n</body>{after}",
            name.display(),
            usize::from(!part.is_empty()),
            include_str!("link.js")
        )
    }

    fn store(&self) -> &Path {
        self.path.ancestors().nth(2).unwrap_or(Path::new(""))
    }

    /// Links the page `report.html` with those of the other runs in `store`. The page is in the
    /// run's folder, or in its subfolder `part`.
    ///
    /// # Errors
    ///
    /// [`Failure`] if the files cannot be written.
    pub fn link_page(&self, part: &str, listed: &Listed) -> Result<(), Failure> {
        let page = self.path.join(part).join("report.html");
        if self.list.is_none() || !page.exists() {
            return Ok(());
        }
        let text = fs::read_to_string(&page).map_err(with_path(&page))?;
        fs::write(&page, self.add_links(part, text)).map_err(with_path(&page))?;
        self.list_page(part, listed)
    }

    /// Adds the page, which has its links already, to the list of the runs in `store`.
    ///
    /// # Errors
    ///
    /// [`Failure`] if the list cannot be written.
    pub fn list_page(&self, part: &str, listed: &Listed) -> Result<(), Failure> {
        let Some(mut list) = self.list.as_ref() else {
            return Ok(());
        };
        let page = self.path.join(part).join("report.html");
        let name = page.strip_prefix(self.store()).unwrap_or(&page);
        writeln!(list, "{}", listing::line(&name.to_string_lossy(), listed))?;
        Ok(index::write(self.store())?)
    }
}

/// The path of the page that lists all runs: `index.html`, unless that is somebody else's file.
/// `None` if the fallback name is taken too.
pub fn index_path(store: &Path) -> Option<PathBuf> {
    ["index.html", "hubcast-index.html"]
        .map(|name| store.join(name))
        .into_iter()
        .find(|path| {
            let is_ours = |page: String| page.contains("<title>hubcast: all runs</title>");
            !path.is_symlink() && (!path.exists() || fs::read_to_string(path).is_ok_and(is_ours))
        })
}

/// Makes sure that no other run of the command writes to the same folder, until the returned file
/// is dropped.
pub fn lock(runs: &Path, command: &str) -> Result<File, Failure> {
    fs::create_dir_all(runs).map_err(with_path(runs))?;
    let path = runs.join(format!("{command}.lock"));
    let file = File::options()
        .append(true)
        .create(true)
        .open(&path)
        .map_err(with_path(&path))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(Failure::new(format!(
            "'{command}' is already running here and writing to {}/{command}/: wait for it to \
             finish",
            runs.display()
        ))),
        // On a file system without locks the command runs without this protection.
        Err(TryLockError::Error(_)) | Ok(()) => Ok(file),
    }
}

/// Whether this process gets the exclusive lock, so that no other run has the list open.
///
/// A process that this one has just started also has the file, until its program begins. So a lock
/// that is held for a moment only does not count.
fn is_alone(list: &File) -> bool {
    (0..10).any(|attempt| {
        std::thread::sleep(Duration::from_millis(attempt));
        list.try_lock().is_ok()
    })
}

/// Lets `link` lead to a run. This replaces an earlier link in one step. Returns a text for the user if
/// that was not possible, or if a folder was in the way.
fn set_link(link: &Path, run: &str) -> Option<String> {
    let new = link.with_extension(format!("{}.tmp", std::process::id()));
    let replaced = symlink(run, &new).and_then(|()| {
        // The user has put this here, or a program that copies links as directories.
        let is_taken = link.exists() && !link.is_symlink();
        let moved = is_taken.then(|| move_aside(link)).transpose();
        moved
            .and_then(|moved| fs::rename(&new, link).map(|()| moved))
            .inspect_err(|_| drop(fs::remove_file(&new)))
    });
    match replaced {
        Ok(moved) => moved.map(|moved| {
            format!(
                "{} was a {}, perhaps from a copy of store/. It was moved to {} and \
                 replaced with a link to the latest run",
                link.display(),
                if moved.is_dir() { "directory" } else { "file" },
                moved.display()
            )
        }),
        Err(error) => Some(format!(
            "{} does not point to this run, because the symlink could not be created: {error}",
            link.display()
        )),
    }
}

/// Gives a folder the first free name of `latest.1`, `latest.2` and so on. Returns its new path.
fn move_aside(folder: &Path) -> io::Result<PathBuf> {
    let mut names = (1..).map(|number: u32| folder.with_extension(number.to_string()));
    let free = names.find(|name| !name.exists() && !name.is_symlink());
    let free = free.unwrap_or_default();
    fs::rename(folder, &free).map(|()| free)
}

/// The name of a folder for this time since 1970, in UTC: `20261218T051822.123Z`.
fn time_name(since_1970: Duration) -> String {
    let (seconds, millis) = (since_1970.as_secs(), since_1970.subsec_millis());
    let (mut days, second) = (seconds / 86_400, seconds % 86_400);
    let is_leap = |year: u64| {
        year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400))
    };
    let mut year = 1970;
    while days >= 365 + u64::from(is_leap(year)) {
        days -= 365 + u64::from(is_leap(year));
        year += 1;
    }
    let february = 28 + u64::from(is_leap(year));
    let mut month = 1;
    for length in [31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31] {
        if days < length {
            break;
        }
        days -= length;
        month += 1;
    }
    let (hour, minute, second) = (second / 3600, second / 60 % 60, second % 60);
    format!(
        "{year}{month:02}{:02}T{hour:02}{minute:02}{second:02}.{millis:03}Z",
        days + 1
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::in_scratch_folder;

    #[test]
    fn the_name_of_a_folder_is_the_date_and_time_in_utc() {
        let name = |seconds| time_name(Duration::from_secs(seconds));
        assert_eq!(name(0), "19700101T000000.000Z");
        assert_eq!(name(951_782_400), "20000229T000000.000Z");
        assert_eq!(name(1_767_225_599), "20251231T235959.000Z");
    }

    #[test]
    fn a_folder_that_cannot_be_written_is_named() {
        in_scratch_folder(|folder| {
            fs::create_dir_all(folder).expect("a folder");
            let runs = folder.join("runs");
            fs::write(&runs, "").expect("a file is in the way");
            let error = lock(&runs, "echo").expect_err("no folder").to_string();
            assert!(error.contains(&runs.display().to_string()), "{error}");
        });
    }

    #[test]
    fn the_last_ten_runs_the_newest_of_each_workload_and_maelstroms_runs_stay() {
        in_scratch_folder(|folder| {
            let store = folder.join("store");
            let maelstrom_run = store.join("echo/20200101T000000.000Z");
            fs::create_dir_all(&maelstrom_run).expect("a folder");
            let begin = |name| RunFolder::new_in_store(&store, name).expect("a folder");
            let first = begin("kafka").path;
            let only_echo = begin("echo").path;
            let runs: Vec<PathBuf> = (0..MAX_RUNS).map(|_| begin("kafka").path).collect();
            assert!(!first.exists() && only_echo.exists() && maelstrom_run.exists());
            assert!(runs.iter().all(|run| run.exists()));
            let latest = store.join("latest").canonicalize().expect("a link");
            assert_eq!(latest, runs[MAX_RUNS - 1].canonicalize().expect("a run"));
        });
    }

    #[test]
    fn the_user_is_told_once_that_old_runs_are_deleted_and_before_the_first_one_is() {
        in_scratch_folder(|store| {
            let told: Vec<usize> = (1..=MAX_RUNS + 2)
                .filter(|_| {
                    !RunFolder::new_in_store(store, "echo")
                        .expect("a folder")
                        .warnings
                        .is_empty()
                })
                .collect();
            assert_eq!(told, [MAX_RUNS]);
        });
    }

    #[test]
    fn after_a_story_the_latest_run_is_still_the_one_before_it() {
        in_scratch_folder(|folder| {
            let run = RunFolder::new_in_store(folder, "kafka").expect("a folder");
            let story = RunFolder::new_in_store(folder, "trace").expect("a folder");
            let target = |link: &str| folder.join(link).canonicalize().expect("a link");
            assert_eq!(target("latest"), target(&run.path.display().to_string()));
            assert_eq!(
                target("trace/latest"),
                target(&story.path.display().to_string())
            );
        });
    }

    #[test]
    fn a_folder_in_the_place_of_a_link_is_moved_aside_and_never_deleted() {
        in_scratch_folder(|store| {
            let old = store.join("latest/results.edn");
            for content in ["first", "second"] {
                let _ = fs::remove_file(store.join("latest"));
                fs::create_dir_all(store.join("latest")).expect("a folder");
                fs::write(&old, content).expect("a file");
                let run = RunFolder::new_in_store(store, "echo").expect("a run");
                assert!(run.warnings[0].contains("latest was a directory"));
                assert!(store.join("latest").is_symlink() && !old.exists());
            }
            for (copy, content) in [("latest.1", "first"), ("latest.2", "second")] {
                let path = store.join(copy).join("results.edn");
                assert_eq!(fs::read_to_string(path).expect("a file"), content);
            }
            let next = RunFolder::new_in_store(store, "echo").expect("a run");
            assert!(next.warnings.is_empty());
        });
    }

    #[test]
    fn no_run_is_deleted_while_another_process_uses_the_store() {
        in_scratch_folder(|folder| {
            let begin = || RunFolder::new_in_store(folder, "echo").expect("a folder");
            let first = begin();
            let others: Vec<PathBuf> = (0..MAX_RUNS + 2).map(|_| begin().path).collect();
            assert!(first.path.exists() && others.iter().all(|path| path.exists()));
            drop(first);
            let last = begin();
            // With the link `latest`.
            let entries = fs::read_dir(folder.join("echo")).expect("runs").count();
            assert_eq!(entries, MAX_RUNS + 1);
            assert!(last.path.exists());
        });
    }

    #[test]
    fn folders_outside_the_store_are_not_deleted_even_if_the_list_has_them() {
        in_scratch_folder(|folder| {
            let (store, other) = (folder.join("store"), folder.join("other"));
            for path in [&store, &other] {
                fs::create_dir_all(path).expect("a folder");
            }
            let line = format!("{RUN}../other\");\n{RUN}{}\");\n", other.display());
            fs::write(store.join("runs.js"), line.repeat(MAX_RUNS + 1)).expect("a list");
            RunFolder::new_in_store(&store, "echo").expect("a folder");
            assert!(other.exists());
        });
    }

    #[test]
    fn stories_and_sessions_evict_only_their_own_kind_and_repair_a_dangling_link() {
        in_scratch_folder(|store| {
            let begin = |name| RunFolder::new_in_store(store, name).expect("a folder").path;
            let tests = [begin("echo"), begin("echo"), begin("echo")];
            fs::remove_dir(&tests[2]).expect("the user deletes the newest run");
            for name in ["trace", "play"] {
                let runs: Vec<PathBuf> = (0..=MAX_RUNS).map(|_| begin(name)).collect();
                assert!(!runs[0].exists() && runs[1].exists());
            }
            assert!(tests[0].exists());
            let target = |path: &Path| path.canonicalize().expect("a run");
            assert_eq!(target(&store.join("latest")), target(&tests[1]));
        });
    }

    #[test]
    fn the_users_files_survive() {
        in_scratch_folder(|store| {
            let begin = || {
                RunFolder::new_in_store(store, "echo")
                    .expect("a folder")
                    .path
            };
            let first = begin();
            let (story, report) = (first.join("bug.story"), first.join("report.html"));
            let (index, list) = (store.join("index.html"), store.join("runs.js"));
            fs::remove_file(store.join("current")).expect("a link");
            for path in [&story, &report, &index, &store.join("current")] {
                fs::write(path, "mine").expect("a file");
            }
            let text = fs::read_to_string(&list).expect("the list");
            fs::write(&list, text + "// mine\n").expect("the list");
            for _ in 0..MAX_RUNS {
                begin();
            }
            assert!(!report.exists() && store.join("hubcast-index.html").exists());
            for path in [story, index, list, store.join("current.1")] {
                assert!(
                    fs::read_to_string(&path).expect("a file").contains("mine"),
                    "{path:?}"
                );
            }
        });
    }
}
