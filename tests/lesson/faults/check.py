"""Checks the whole table, or with `PROGRAM [SEED [LAST_SEED]]` only its scripts and those seeds."""

import os
import sys
from collections.abc import Callable
from itertools import islice
from pathlib import Path

from cluster import Cluster
from process import Failure
from table import MUTANTS, PROGRAMS, SCRIPTS, Broken, Claim

DIRECTORY = Path(__file__).resolve().parents[3] / "src/lesson/programs"


def read(program):
    return (DIRECTORY / program).read_text()


def find_complaint(play: Callable[[Cluster], object], cluster: Cluster) -> str:
    """Plays one run, and returns what went wrong, if anything."""
    try:
        cluster.start_all()
        play(cluster)
        return ""
    except Failure as failure:
        return str(failure)
    except (KeyError, TypeError) as error:
        return f"cannot read a reply: {error!r}"
    finally:
        for process in cluster.processes.values():
            process.kill()


def find_failures(program, source, seeds):
    """Runs the program's scripts, then the seeds. Yields each failure's error and history."""
    claim = PROGRAMS[program]
    code = compile(source, DIRECTORY / program, "exec")
    command = f"python3 -B tests/lesson/faults/check.py {program}"

    for script, programs in SCRIPTS.items():
        if program in programs:
            cluster = Cluster(code, sizes=[3], faults=[], seed=0)
            if complaint := find_complaint(script, cluster):
                yield f"{program}, {script.__name__}: {complaint}\n  {command}", cluster.history

    for seed in seeds:
        cluster = Cluster(code, claim.sizes, claim.faults, seed)
        if complaint := find_complaint(claim.promise, cluster):
            yield f"{program}, seed {seed}: {complaint}\n  {command} {seed}", cluster.history


def check_program(program, seeds):
    """Prints the shortest of the first ten runs that fail, and yields its error."""
    if failures := list(islice(find_failures(program, read(program), seeds), 10)):
        error, history = min(failures, key=lambda failure: len(failure[1]))
        print(f"{program}:", *history, sep="\n", flush=True)
        yield error


def is_caught(program, source, expected):
    failures = find_failures(program, source, range(PROGRAMS[program].seeds))
    return any(expected in error for error, _ in failures)


def check_table():
    """Yields the errors."""
    if names := {path.name for path in DIRECTORY.glob("*.py")} ^ set(PROGRAMS):
        yield f"table.py should list exactly the lesson's programs, but differs in {sorted(names)}"
        return

    for program, row in PROGRAMS.items():
        if isinstance(row, Claim):
            yield from check_program(program, range(row.seeds))
        if isinstance(row, Broken) and not is_caught(row.original, read(program), row.complaint):
            yield f"no run catches {program}"

    for mutant in MUTANTS:
        program, complaint, right, wrong = mutant
        if read(program).count(right) != 1:
            yield f"{program} should contain `{right}` once"
        elif not is_caught(program, read(program).replace(right, wrong), complaint):
            yield f"no run catches {mutant}"


def main(program=None, *seeds):
    # Only one thread runs at a time, and taking turns is cheaper on one core.
    if sys.platform == "linux":
        os.sched_setaffinity(0, [max(os.sched_getaffinity(0))])

    if program is None:
        errors = check_table()
    elif isinstance(PROGRAMS.get(program), Claim):
        errors = check_program(program, range(int(seeds[0]), int(seeds[-1]) + 1) if seeds else [])
    else:
        errors = ["usage: check.py [PROGRAM [SEED [LAST_SEED]]], for a Claim in table.py"]
    sys.exit("\n".join(errors) or 0)


if __name__ == "__main__":
    main(*sys.argv[1:])
