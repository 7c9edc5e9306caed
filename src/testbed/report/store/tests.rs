use super::*;
use crate::tests::in_scratch_dir;

#[test]
fn directory_names_are_utc_timestamps() {
    let name = |seconds| format_timestamp(Duration::from_secs(seconds));
    assert_eq!(name(0), "19700101T000000.000Z");
    assert_eq!(name(951_782_400), "20000229T000000.000Z");
    assert_eq!(name(1_767_225_599), "20251231T235959.000Z");
}

#[test]
fn lock_error_names_the_unwritable_directory() {
    in_scratch_dir(|dir| {
        fs::create_dir_all(dir).expect("a directory");
        let runs = dir.join("runs");
        fs::write(&runs, "").expect("a file is in the way");
        let error = lock(&runs, "echo").expect_err("no directory").to_string();
        assert!(error.contains(&runs.display().to_string()), "{error}");
    });
}

#[test]
fn eviction_keeps_recent_runs_and_maelstroms_runs() {
    in_scratch_dir(|dir| {
        let store = dir.join("store");
        let maelstrom_run = store.join("echo/20200101T000000.000Z");
        fs::create_dir_all(&maelstrom_run).expect("a directory");
        let start = |name| RunDir::new_in_store(&store, name).expect("a directory");
        let first = start("kafka").path.clone();
        let only_echo = start("echo").path.clone();
        let runs: Vec<PathBuf> = (0..MAX_RUNS).map(|_| start("kafka").path.clone()).collect();
        assert!(!first.exists() && only_echo.exists() && maelstrom_run.exists());
        assert!(runs.iter().all(|run| run.exists()));
        let latest = store.join("latest").canonicalize().expect("a link");
        assert_eq!(latest, runs[MAX_RUNS - 1].canonicalize().expect("a run"));
    });
}

#[test]
fn warns_once_before_the_first_eviction() {
    in_scratch_dir(|store| {
        let warned: Vec<usize> = (1..=MAX_RUNS + 2)
            .filter(|_| {
                !RunDir::new_in_store(store, "echo")
                    .expect("a directory")
                    .warnings
                    .is_empty()
            })
            .collect();
        assert_eq!(warned, [MAX_RUNS]);
    });
}

#[test]
fn a_story_does_not_move_the_latest_link() {
    in_scratch_dir(|dir| {
        let run = RunDir::new_in_store(dir, "kafka").expect("a directory");
        let story = RunDir::new_in_store(dir, "trace").expect("a directory");
        let target = |link: &str| dir.join(link).canonicalize().expect("a link");
        assert_eq!(target("latest"), target(&run.path.display().to_string()));
        assert_eq!(
            target("trace/latest"),
            target(&story.path.display().to_string())
        );
    });
}

#[test]
fn a_directory_in_place_of_a_link_is_moved_aside() {
    in_scratch_dir(|store| {
        let old = store.join("latest/results.edn");
        for content in ["first", "second"] {
            let _ = fs::remove_file(store.join("latest"));
            fs::create_dir_all(store.join("latest")).expect("a directory");
            fs::write(&old, content).expect("a file");
            let run = RunDir::new_in_store(store, "echo").expect("a run");
            assert!(run.warnings[0].contains("latest was a directory"));
            assert!(store.join("latest").is_symlink() && !old.exists());
        }
        for (copy, content) in [("latest.1", "first"), ("latest.2", "second")] {
            let path = store.join(copy).join("results.edn");
            assert_eq!(fs::read_to_string(path).expect("a file"), content);
        }
        let next = RunDir::new_in_store(store, "echo").expect("a run");
        assert!(next.warnings.is_empty());
    });
}

#[test]
fn no_run_is_deleted_while_another_process_uses_the_store() {
    in_scratch_dir(|dir| {
        let start = || RunDir::new_in_store(dir, "echo").expect("a directory");
        let first = start();
        let others: Vec<PathBuf> = (0..MAX_RUNS + 2).map(|_| start().path.clone()).collect();
        assert!(first.path.exists() && others.iter().all(|path| path.exists()));
        drop(first);
        let last = start();
        // The count includes the `latest` link.
        let entries = fs::read_dir(dir.join("echo")).expect("runs").count();
        assert_eq!(entries, MAX_RUNS + 1);
        assert!(last.path.exists());
    });
}

#[test]
fn listed_paths_outside_the_store_are_never_deleted() {
    in_scratch_dir(|dir| {
        let (store, other) = (dir.join("store"), dir.join("other"));
        for path in [&store, &other] {
            fs::create_dir_all(path).expect("a directory");
        }
        let line = format!("{RUN}../other\");\n{RUN}{}\");\n", other.display());
        fs::write(store.join("runs.js"), line.repeat(MAX_RUNS + 1)).expect("a list");
        RunDir::new_in_store(&store, "echo").expect("a directory");
        assert!(other.exists());
    });
}

#[test]
fn stories_evict_only_stories_and_repair_dangling_links() {
    in_scratch_dir(|store| {
        let start = |name| {
            RunDir::new_in_store(store, name)
                .expect("a directory")
                .path
                .clone()
        };
        let tests = [start("echo"), start("echo"), start("echo")];
        fs::remove_dir(&tests[2]).expect("the user deletes the newest run");
        for name in ["trace", "play"] {
            let runs: Vec<PathBuf> = (0..=MAX_RUNS).map(|_| start(name)).collect();
            assert!(!runs[0].exists() && runs[1].exists());
        }
        assert!(tests[0].exists());
        let target = |path: &Path| path.canonicalize().expect("a run");
        assert_eq!(target(&store.join("latest")), target(&tests[1]));
    });
}

#[test]
fn a_foreign_runs_js_is_left_alone_and_eviction_still_works() {
    for content in [&b"export default [];\r\n"[..], b"", b"\xff\xfe"] {
        in_scratch_dir(|store| {
            fs::create_dir_all(store).expect("a directory");
            fs::write(store.join("runs.js"), content).expect("a file");
            fs::write(store.join("mine"), RUN).expect("a file");
            symlink("mine", store.join("hubcast-runs.js")).expect("a link");
            symlink("mine", store.join("current")).expect("a link");
            let start = |_| {
                RunDir::new_in_store(store, "echo")
                    .expect("a run")
                    .path
                    .clone()
            };
            let runs: Vec<PathBuf> = (0..=MAX_RUNS).map(start).collect();
            assert!(!runs[0].exists() && runs[1].exists());
            assert_eq!(fs::read(store.join("runs.js")).expect("a file"), content);
            assert_eq!(
                fs::read(store.join("current.1")).expect("a link"),
                RUN.as_bytes()
            );
        });
    }
}

#[test]
fn eviction_preserves_user_files() {
    in_scratch_dir(|store| {
        let start = || {
            RunDir::new_in_store(store, "echo")
                .expect("a directory")
                .path
                .clone()
        };
        let first = start();
        let (story, report) = (first.join("bug.story"), first.join("report.html"));
        let (index, list) = (store.join("index.html"), store.join("runs.js"));
        fs::remove_file(store.join("current")).expect("a link");
        for path in [&story, &report, &index, &store.join("current")] {
            fs::write(path, "mine").expect("a file");
        }
        let text = fs::read_to_string(&list).expect("the list");
        fs::write(&list, text + "// mine\n").expect("the list");
        for _ in 0..MAX_RUNS {
            start();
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
