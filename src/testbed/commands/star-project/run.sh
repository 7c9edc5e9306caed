#!/bin/sh
# Tests this project's star, with your latest edit. The work is done by cargo,
# and by the installed hubcast, which gets --bin src/star.rs.
set -e

# Find the project, following symlinks.
script=$0
while link=$(readlink "$script" 2>/dev/null); do
    case $link in /*) script=$link ;; *) script=${script%"${script##*/}"}$link ;; esac
done
here=${script%"${script##*/}"}
here=${here#./}
star=${here}src/star.rs

command=$1
previous='' is_for_node='' has_node='' has_workload=''

case $command in
efficient | partition | crash | challenges | torture | trace | play | test) shift ;;
*)
    echo "Usage: $0 COMMAND [options]"
    echo 'Commands: efficient, partition, crash, challenges, torture, trace, play, test'
    case $command in '' | help | -h | --help) exit 0 ;; *) exit 2 ;; esac
    ;;
esac

# Translate a clone's names, which the lesson uses. Whatever follows -- is the node's.
for argument; do
    shift
    case $is_for_node$previous=$argument in
    yes*) ;;
    --bin=star) argument=$star ;;
    *=--bin=star) argument=--bin=$star ;;
    *=src/lesson/stories/*) argument=$here../${argument##*/} ;;
    *.story | *.rs) [ -e "$argument" ] || [ ! -e "$here$argument" ] || argument=$here$argument ;;
    esac
    case $is_for_node$argument in
    --) is_for_node=yes ;;
    --bin | --bin=*) has_node=yes ;;
    -w* | --workload*) has_workload=yes ;;
    esac
    set -- "$@" "$argument"
    previous=$argument
done

# With a workload, `test` is Maelstrom's command.
if [ "$command" = test ] && [ -z "$has_workload" ]; then
    exec cargo test --manifest-path "${here}Cargo.toml" "$@"
fi

if ! command -v hubcast >/dev/null; then
    echo 'run.sh: hubcast is not on the PATH. To install it, run this in its clone:' >&2
    echo '  cargo install --path .' >&2
    exit 127
fi

# `trace 6` and `trace RUN` read a recorded run, and take no node.
case $command=$1 in
trace= | trace=-[!0-9]*) ;;
trace=*) [ -e "$1" ] && [ ! -d "$1" ] || has_node=yes ;;
esac

[ -n "$has_node" ] || set -- --bin "$star" "$@"
exec hubcast "$command" "$@"
