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
    node) cat src/hubcast/usage.txt && return ;;
    version) exit_if_help version ;;
    options) ;; # A topic, but no command.
    *) require_command "$1" ;;
    esac

    sed "$placeholders" $cli/usage.txt $cli/run-options.txt $cli/development.txt |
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

    similar=$(find_similar "$1" $names)
    hint=${similar:+" did you mean $similar?"}
    fail 2 "unknown command '$1';$hint $(quoted_name) help lists all commands"
)

# Prints the name that a word abbreviates, or the closest within two edits, as `hubcast` does.
find_similar() (
    word=$1
    shift
    for edits in 1 2; do
        for name; do
            case $name in "${word:-?}"*) echo "$name" && return ;; esac
            if is_within $edits "$word" "$name"; then echo "$name" && return; fi
        done
    done
)

# Whether $1 edits can turn $2 into $3. An edit inserts, deletes or replaces a character.
is_within() {
    if [ "$2" = "$3" ]; then
        true
    elif [ "${2%"${2#?}"}" = "${3%"${3#?}"}" ]; then # They begin alike.
        is_within "$1" "${2#?}" "${3#?}"
    elif [ "$1" -gt 0 ]; then
        is_within $(($1 - 1)) "$2" "${3#?}" ||
            is_within $(($1 - 1)) "${2#?}" "$3" ||
            is_within $(($1 - 1)) "${2#?}" "${3#?}"
    else
        false
    fi
}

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
