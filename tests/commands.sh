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
        echo "run.sh: unexpected argument '$wrong'; see $RUN_SH help $command" >&2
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
case $command in
test)
    # Maelstrom's options mean a testbed run. Anything else goes to `cargo test`.
    case " $* " in
    *' -w'* | *' --workload'[\ =]* | *' --node'* | *' --time-limit'* | *' --concurrency'*) ;;
    *' --rate'* | *' --latency'* | *' --nemesis'* | *' --virtual '*) ;;
    *' --within-ms'* | *' --hubs'* | *' --data-dir'* | *' --log'[\ =]*) ;;
    *)
        shift
        # The slow tests mostly wait for processes, so use more threads than cores.
        export RUST_TEST_THREADS="${RUST_TEST_THREADS-8}"
        # Optimising would take longer than these tests do.
        case " $* " in
        *' --profile'* | *' --release '* | *' -r '*) exec cargo test "$@" ;;
        *) exec cargo test --profile quick "$@" ;;
        esac
        ;;
    esac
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
