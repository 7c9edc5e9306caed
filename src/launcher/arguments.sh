# Questions about run.sh's command line, which each function takes as its last arguments.
# A body in ( ) keeps its variables to itself. Whatever follows -- belongs to the node.

# Prints the last value of an option, or nothing.
value_of() (
    option=$1 value=''
    shift
    while [ $# -gt 0 ] && [ "$1" != -- ]; do
        case $1 in
        "$option") value=${2-} ;;
        "$option"=*) value=${1#*=} ;;
        esac
        shift
    done
    printf '%s\n' "$value"
)

# Whether a flag is given. value_of prints the word after it, so append one in case it comes last.
has_flag() { [ -n "$(value_of "$@" end)" ]; }

is_for_test_runner() {
    case $1 in
    test) ! is_run_of_a_node "$@" ;;
    test-long | test-page | lesson | mutants | ablation) true ;;
    *) false ;;
    esac
}

# Whether `test` has an argument that only Maelstrom takes. Cargo's --bin takes our binaries too.
is_run_of_a_node() (
    case $(value_of --bin "$@") in
    '' | hubcast | testbed | star | flood) ;;
    *) return 0 ;;
    esac

    for argument; do
        name=${argument%%=*}
        case $name in
        --bin | --quiet | --verbose) ;; # Both have these.
        -w* | -n* | --node* | --within-ms | --hubs | --data-dir | --log) return 0 ;;
        --?*) grep -qE "^  (-., )?$name( |\$)" src/testbed/cli/run-options.txt && return 0 ;;
        esac
    done
    return 1
)
