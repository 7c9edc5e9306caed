# run.sh's help and errors. src/testbed/cli/help.rs describes the files that they come from.

cli=src/testbed/cli
placeholders='s,{runs},target/runs,; s,{last-run},efficient,; s,{last-trace},trace,
    s,{which-runs},newest first,; s,{retention},,'

exit_if_help() {
    case ${1:-help} in
    version | --version | -V) sed -n 's/^version = "\(.*\)".*/hubcast \1/p' Cargo.toml ;;
    help | -h | --help)
        case ${2-} in '' | -*) print_help help ;; *) print_help "$2" ;; esac
        ;;
    *)
        has_flag --help "$@" || has_flag -h "$@" || return 0
        print_help "$1"
        ;;
    esac
    exit
}

print_help() {
    case $1 in
    node) cat src/full_node/usage.txt && return ;;
    version) exit_if_help version ;;
    options) ;; # A topic, but no command.
    *) require_command "$1" ;;
    esac

    sed "$placeholders" $cli/usage.txt $cli/run-options.txt $cli/development.txt $cli/manual.txt |
        while IFS= read -r line; do
            case "$line " in
            '@'*" $1 "*) is_shown=true && continue ;;
            '@'*) is_shown=false && continue ;;
            *./run.sh*) line=${line%%./run.sh*}$(quoted_name)${line#*./run.sh} ;;
            esac
            if $is_shown; then printf '%s\n' "$line"; fi
        done
}

require_command() (
    names=$(sed -n 's/^@ //p' $cli/usage.txt $cli/development.txt)
    for name in $names; do
        if [ "$name" = "$1" ]; then return 0; fi
    done

    print_help help >&2
    fail 2 "unknown command '$1'"
)

# Prints run.sh's name as it can be pasted into a shell.
quoted_name() {
    case $RUN_SH in
    *[![:alnum:]_./:=,+@%-]*) printf '%s\n' "$RUN_SH" | sed "s/'/'\\\\''/g; s/.*/'&'/" ;;
    *) echo "$RUN_SH" ;;
    esac
}

fail() {
    printf 'run.sh: %s\n' "$2" >&2
    exit "$1"
}
