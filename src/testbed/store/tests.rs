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
        let first = begin("kafka").path.clone();
        let only_echo = begin("echo").path.clone();
        let runs: Vec<PathBuf> = (0..MAX_RUNS).map(|_| begin("kafka").path.clone()).collect();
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
        let others: Vec<PathBuf> = (0..MAX_RUNS + 2).map(|_| begin().path.clone()).collect();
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
        let begin = |name| {
            RunFolder::new_in_store(store, name)
                .expect("a folder")
                .path
                .clone()
        };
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
fn somebody_elses_runs_js_stays_as_it_is_and_eviction_still_works() {
    for content in [&b"export default [];\r\n"[..], b"", b"\xff\xfe"] {
        in_scratch_folder(|store| {
            fs::create_dir_all(store).expect("a directory");
            fs::write(store.join("runs.js"), content).expect("a file");
            fs::write(store.join("mine"), RUN).expect("a file");
            symlink("mine", store.join("hubcast-runs.js")).expect("a link");
            symlink("mine", store.join("current")).expect("a link");
            let begin = |_| {
                RunFolder::new_in_store(store, "echo")
                    .expect("a run")
                    .path
                    .clone()
            };
            let runs: Vec<PathBuf> = (0..=MAX_RUNS).map(begin).collect();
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
fn the_users_files_survive() {
    in_scratch_folder(|store| {
        let begin = || {
            RunFolder::new_in_store(store, "echo")
                .expect("a folder")
                .path
                .clone()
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
