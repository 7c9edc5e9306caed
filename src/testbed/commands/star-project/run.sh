#!/bin/sh
# Tests this project's star, with your latest edit. Its own tests go to cargo,
# and every other command to the installed hubcast.
set -e

# hubcast uses these to print commands and paths as you would type them.
case $0 in */*) RUN_SH=$0 ;; *) RUN_SH=./$0 ;; esac
RUN_SH_FROM=$PWD

# Enter the project, following symlinks.
script=$RUN_SH
while link=$(readlink "$script" 2>/dev/null); do
    case $link in /*) script=$link ;; *) script=${script%/*}/$link ;; esac
done
CDPATH='' cd -P "${script%/*}/"

# Whether `test` has an option that only Maelstrom's command takes.
is_run_of_a_node() {
    for argument; do
        name=${argument%%=*}
        case $name in
        --quiet | --verbose) ;; # Both have these.
        -w* | -n* | --bin | --node* | --within-ms | --hubs | --data-dir | --log) return 0 ;;
        --?*) hubcast help options 2>/dev/null | grep -qE "^  (-., )?$name( |\$)" && return 0 ;;
        esac
    done
    return 1
}

case $* in 'test --bin star' | 'test --bin=star')
    echo 'run.sh: to test the node, add -w broadcast; to run its tests, leave out --bin' >&2
    exit 2
esac
if [ "$1" = test ] && ! is_run_of_a_node "$@"; then
    exec cargo "$@"
fi

if ! command -v hubcast >/dev/null; then
    echo 'run.sh: hubcast is not on the PATH. To install it, run this in its clone:' >&2
    echo '  cargo install --path .' >&2
    exit 127
fi

export RUN_SH RUN_SH_FROM
exec hubcast "${@:-help}"
