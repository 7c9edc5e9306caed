# The commands that run tests. run.sh sources this file, and carries on if the
# command is not one of them.

# These commands run ignored tests, and take at most one argument.
case $command in
mutants | ablation | lesson | test-page)
    case $command:${2-} in
    lesson:challenges) wrong=${3-} ;;
    *:-* | lesson:* | test-page:*) wrong=${2-} ;;
    *) wrong=${3-} ;;
    esac
    if [ "$wrong" ]; then
        echo "run.sh: unexpected argument '$wrong'; see $run_sh help $command" >&2
        exit 2
    fi
    ;;
esac

# The tests start `play` and `serve`, which must not open the user's browser.
case $command in test | test-*) unset BROWSER ;; esac
# These tests call this script, which may as well use their build.
case $command in test-long | lesson) export RUN_SH_PROFILE=dev ;; esac
run_ignored() {
    target=$1
    shift
    exec cargo test --quiet --target-dir target --test "$target" -- --ignored --nocapture "$@"
}

# Whether the arguments of `test` describe a run of a node, and not a `cargo test`.
is_testbed_run() {
    # Cargo has a --bin too, which takes the name of one of our programs.
    case $bin in '' | hubcast | testbed | star | flood) ;; *) return 0 ;; esac
    for argument; do
        case $argument in
        -- | --bin | --bin=* | --quiet | --verbose) ;;
        -w* | -n* | --node* | --within-ms* | --hubs* | --data-dir* | --log | --log=*) return 0 ;;
        --*)
            while IFS= read -r line; do
                case "$line " in "  ${argument%%=*} "* | "  -"?", ${argument%%=*} "*) return 0 ;; esac
            done <$cli/run-options.txt
            ;;
        esac
    done
    return 1
}

run_suite() {
    # The slow tests mostly wait for processes, so use more threads than cores.
    export RUST_TEST_THREADS="${RUST_TEST_THREADS-8}"
    # Optimising would take longer than these tests do.
    case " $* " in
    *' --profile'* | *' --release '* | *' -r '*) ;;
    *) set -- --profile quick "$@" ;;
    esac
    # These options ask for something other than a run of the tests.
    case " $* " in
    *' --no-run '* | *' --list '* | *' --help '*) exec cargo test "$@" ;;
    esac

    mkdir -p target
    is_fresh target/test-runner tests/runner ||
        rustc --edition 2024 tests/runner/main.rs -o target/test-runner
    exec target/test-runner "$@"
}

# Runs the star's tests and exits, if the arguments are `--test star`, filters, and the
# harness's options after `--`. Cargo would first build all of our programs.
try_star_suite() {
    targets='' before='' is_harness=''
    for argument; do
        shift
        case $is_harness:$before:$argument in
        yes:*) set -- "$@" "$argument" ;;
        :*:--) is_harness=yes ;;
        :*:--test) ;;
        :--test:* | :*:--test=*) targets=$targets/${argument#--test=} ;;
        :*:-*) return 0 ;;
        *) set -- "$@" "$argument" ;;
        esac
        before=$argument
    done
    [ "$targets" = /star ] || return 0

    out=target/star-tests
    rustc --edition 2024 src/star.rs --out-dir $out || exit 101
    CARGO_BIN_EXE_star=$PWD/$out/star rustc --edition 2024 --test tests/star/main.rs \
        --remap-path-prefix tests/star/../../src=src --out-dir $out || exit 101

    case " $* " in *' --list '* | *' --help '* | *' -h '*) exec $out/main "$@" ;; esac
    # The harness passes if a filter matches nothing.
    listed=$($out/main --list "$@")
    case $listed in
    *': test'*) exec $out/main "$@" ;;
    *) echo 'No test ran' >&2 && exit 101 ;;
    esac
}

case $command in
test)
    if ! is_testbed_run "$@"; then
        shift
        try_star_suite "$@"
        run_suite "$@"
    fi
    ;;
test-long)
    shift
    # Every ignored test runs here, unless it has a command of its own.
    export RUST_TEST_THREADS="${RUST_TEST_THREADS-4}"
    # Cargo passes if a filter matches nothing, so check each one against the list of tests.
    listed='' before=''
    for argument; do
        case $before:$argument in
        --skip:* | --test-threads:* | --color:* | --format:* | --logfile:* | "$before":-*) ;;
        *)
            [ "$listed" ] || listed=$(cargo test --target-dir target --tests -- --ignored --list)
            case $listed in
            *"$argument"*) ;;
            *) echo "run.sh: no long test matches '$argument'" >&2 && exit 2 ;;
            esac
            ;;
        esac
        before=$argument
    done
    exec cargo test --target-dir target --tests --no-fail-fast -- --ignored \
        --skip every_mutant_is_caught \
        --skip measure_the_runs_without_each_mechanism \
        --skip the_challenges_end_as_the_chapters_show "$@"
    ;;
mutants | ablation)
    export MUTANT="${2-}"
    run_ignored "$command"
    ;;
lesson)
    # The challenges take half an hour.
    if [ "${2-}" ]; then run_ignored lesson challenges; else run_ignored lesson --skip challenges; fi
    ;;
test-page) run_ignored page_in_browser ;;
esac
