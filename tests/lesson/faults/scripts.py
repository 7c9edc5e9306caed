"""Runs that seeds rarely or never produce. Each has three nodes, and only the faults it names."""

from cluster import Cluster
from promises import RECOVERY, expect, expect_delivery, expect_single_sale


def hub_dies_after_a_heartbeat(cluster: Cluster) -> None:
    """Only a second heartbeat can tell the leaves that they need each other."""
    cluster.cut("n0", ["n1"], start=4, end=4.6)
    cluster.schedule(4.6, cluster.kill, "n0")

    cluster.run_until(4)
    cluster.call("n0", type="broadcast", message=11)
    expect_delivery(cluster, {11: "n0"})


def hub_restarts_unnoticed(cluster: Cluster) -> None:
    """If the hub forgets a value that it has relayed, its next value takes the same offset."""
    cluster.cut("n0", ["n1", "n2"], start=1.7, end=5)
    cluster.schedule(1.8, cluster.kill, "n0")
    cluster.schedule(1.9, cluster.start, "n0")

    cluster.call("n1", type="broadcast", message=11)
    cluster.run_until(4)
    cluster.call("n0", type="broadcast", message=12)
    expect_delivery(cluster, {11: "n1", 12: "n0"})


def idle_nodes_write_nothing(cluster: Cluster) -> None:
    cluster.call("n1", type="broadcast", message=11)
    cluster.run_until(RECOVERY)
    before = [journal.getvalue() for journal in cluster.journals.values()]

    cluster.run_until(2 * RECOVERY)
    after = [journal.getvalue() for journal in cluster.journals.values()]
    expect(after == before, "a journal keeps growing")


def lone_customer(cluster: Cluster) -> None:
    cluster.call("n1", type="broadcast", message=7)


def voter_restarts_after_promising(cluster: Cluster) -> None:
    """n0 joins two ballots, and restarts before either asks for its vote."""
    cluster.cut("n1", ["n2"], start=0, end=5)
    cluster.schedule(0.15, cluster.kill, "n0")
    cluster.schedule(0.2, cluster.start, "n0")

    first = cluster.request("n1", type="broadcast", message=8)
    cluster.run_until(0.02)
    second = cluster.request("n2", type="broadcast", message=9)
    expect_single_sale(cluster, [first, second])


def window_misses_twenty_customers(cluster: Cluster) -> None:
    """n2 catches up by one ballot per attempt, and may wait up to 4.5 s after each."""
    cluster.cut("n2", ["n0", "n1"], start=0, end=20)
    requests = []
    for customer in range(20):
        cluster.run_until(customer)
        requests.append(cluster.request("n1", type="broadcast", message=customer))

    cluster.run_until(20)
    requests.append(cluster.request("n2", type="broadcast", message=20))
    cluster.run_until(cluster.now + 20 * 4.5)
    expect(not requests[-1].is_waiting, "n2 takes too long to catch up")
    expect_single_sale(cluster, requests)
