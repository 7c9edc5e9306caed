"""Every Python program of the lesson, and the bugs that its runs must catch."""

from collections import namedtuple

import promises
import scripts

Claim = namedtuple("Claim", "promise faults seeds sizes", defaults=[(2, 3, 4, 5)])
Mutant = namedtuple("Mutant", "program complaint right wrong")
# A program with a deliberate bug, which must fail the runs of its original.
Broken = namedtuple("Broken", "original complaint")

NETWORK = ["drop", "delay", "duplicate", "partition"]
# With three nodes, two quorums most often share only one.
VOTERS = [2, 3, 3, 3, 3, 3, 4, 5]
SERVICES = "needs a key-value service"

# A string says why a program is exempt.
PROGRAMS = {
    "01-alone.py": Claim(promises.delivers, [], 10, sizes=[1]),
    "01-flood.py": Claim(promises.delivers_and_sleeps, ["delay", "duplicate"], 50),
    "01-requests.py": Claim(promises.echoes_and_generates, NETWORK, 10),
    "02-everything.py": Claim(promises.delivers, NETWORK, 30),
    "02-memory.py": Claim(promises.delivers_and_sleeps, ["delay", "duplicate"], 50),
    "03-clock.py": Claim(promises.delivers_and_sleeps, NETWORK, 200),
    "03-impatient.py": Claim(promises.delivers_and_sleeps, NETWORK, 30),
    "03-tidy.py": Broken("03-clock.py", "keep sending"),
    "04-star.py": Claim(promises.delivers_and_sleeps, NETWORK, 200),
    "05-acks.py": Claim(promises.delivers_and_sleeps, NETWORK, 400),
    "05-bus.py": Claim(promises.delivers_and_sleeps, NETWORK, 200),
    "05-everything.py": Claim(promises.delivers, NETWORK, 20),
    "05-latest.py": "shows how a steady load keeps the bus from leaving",
    "06-numbers.py": Broken("06-probes.py", "is missing"),
    "06-probes.py": Claim(promises.delivers_and_sleeps, NETWORK, 400),
    "07-heartbeat.py": Claim(promises.delivers, [*NETWORK, "kill"], 300, sizes=[3, 4, 5]),
    "07-hub.py": Broken("07-heartbeat.py", "is missing"),
    "07-next.py": Broken("07-heartbeat.py", "is missing"),
    "08-journal.py": Claim(promises.delivers, [*NETWORK, "kill", "restart"], 300, sizes=[3, 4, 5]),
    "08-no-fsync.py": "differs from 08-journal.py only in a power cut",
    "09-list.py": Broken("09-totals.py", "instead of"),
    "09-registers.py": Claim(promises.merges_transactions, NETWORK, 30),
    "09-set.py": Broken("09-totals.py", "instead of"),
    "09-totals.py": Claim(promises.adds_up, NETWORK, 30),
    "10-clock.py": Claim(promises.sells_once, ["duplicate", "slow"], 100),
    "10-rounds.py": Claim(promises.sells_at_most_once, ["duplicate"], 100),
    "10-votes.py": Claim(promises.sells_at_most_once, NETWORK, 300),
    "10-window.py": Claim(promises.sells_once, [], 10, sizes=[1]),
    "11-journal.py": Claim(promises.sells_once, [*NETWORK, "slow", "restart"], 1500, VOTERS),
    "11-log.py": Claim(promises.keeps_a_log, ["delay"], 300),
    "11-promise.py": Claim(promises.sells_once, [*NETWORK, "slow"], 1500, VOTERS),
    "12-break.py": "is a tester, not a node",
    "12-clear.py": Broken("05-acks.py", "is missing"),
    "12-give-up.py": Broken("05-acks.py", "is missing"),
    "13-cas.py": SERVICES,
    "13-counter.py": SERVICES,
    "13-log.py": SERVICES,
    "13-reads.py": SERVICES,
    "13-same.py": SERVICES,
    "13-write.py": SERVICES,
    "timetable-1-late.py": Claim(promises.delivers_and_sleeps, NETWORK, 100),
    "timetable-2-both.py": Claim(promises.delivers_and_sleeps, NETWORK, 100),
    "timetable-3-clock.py": Claim(promises.delivers_and_sleeps, NETWORK, 100),
    "timetable-4-wrong.py": Claim(promises.delivers_and_sleeps, NETWORK, 100),
    "timetable-5-next.py": Claim(promises.delivers_and_sleeps, NETWORK, 100),
}

SCRIPTS = {
    scripts.hub_dies_after_a_heartbeat: ["07-heartbeat.py", "08-journal.py"],
    scripts.hub_restarts_unnoticed: ["08-journal.py"],
    scripts.idle_nodes_write_nothing: ["08-journal.py"],
    scripts.lone_customer: ["10-rounds.py", "10-votes.py"],
    scripts.voter_restarts_after_promising: ["11-journal.py"],
    scripts.window_misses_twenty_customers: ["10-clock.py", "11-journal.py", "11-promise.py"],
}

NEXT_HEARTBEAT = "due[probe, src] = clock() + 3"
PROMISE = 'send(src, type="joined"'
BACKOFF = "min(mine // 10, 3)"

MUTANTS = [
    Mutant("07-heartbeat.py", "is missing", NEXT_HEARTBEAT, "due.pop((probe, src), None)"),
    Mutant("07-heartbeat.py", "is missing", "plan(probe, names[0], 3)", "pass"),
    Mutant("08-journal.py", "is missing", "plan(probe, names[0], 3)", "pass"),
    Mutant("08-journal.py", "is missing", "journal.flush()", "pass"),
    Mutant("08-journal.py", "is missing", 'remember(src, body["end"]', 'store(src, body["end"]'),
    Mutant("08-journal.py", "keeps growing", 'body["end"] > received[src]', "True"),
    Mutant("10-rounds.py", "did not acknowledge", "len(votes) == majority", "False"),
    Mutant("10-votes.py", "did not acknowledge", 'answer(body["customer"])', "pass"),
    Mutant("11-journal.py", "sold twice", f"remember()\n        {PROMISE}", PROMISE),
    Mutant("11-journal.py", "sold twice", "joined, vote = json", "_, vote = json"),
    Mutant("11-journal.py", "sold twice", "if owner is None:", "if not owner:"),
    Mutant("11-journal.py", "sold twice", "journal.flush()", "pass"),
    Mutant("11-journal.py", "crashed", "if not me:", "if False:"),
    Mutant("11-journal.py", "never replies", BACKOFF, "1"),
    Mutant("11-journal.py", "takes too long", BACKOFF, "(mine // 10)"),
    Mutant("11-journal.py", "replied twice", " and src not in votes", ""),
    Mutant("11-promise.py", "sold twice", " and mine == joined", ""),
    Mutant("11-promise.py", "sold twice", "max(answers", "min(answers"),
    Mutant("11-log.py", "lists the commits", "max(offset, committed.get(key, 0))", "offset"),
]
