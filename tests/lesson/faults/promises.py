"""What the programs promise. Each function plays the clients of one run, and checks the replies.

Runs have few writes, because a later one often repairs what an earlier one has lost.
"""

from types import SimpleNamespace

from cluster import Cluster
from process import Failure

# How long the nodes get after the last fault, in seconds.
RECOVERY = 12


def expect(condition, complaint):
    if not condition:
        raise Failure(complaint)


def call_all_after_recovery(cluster, **body):
    cluster.run_until(max(cluster.now, cluster.calm_at + RECOVERY))
    return [(node, cluster.call(node, **body)) for node in sorted(cluster.ready)]


def echoes_and_generates(cluster):
    ids = []
    for value, node in enumerate(cluster.turns(6)):
        expect(cluster.call(node, type="echo", echo=value)["echo"] == value, "the echo differs")
        ids.append(cluster.call(node, type="generate")["id"])
    expect(len(set(ids)) == len(ids), f"an ID repeats in {ids}")


def delivers(cluster):
    origins = {}
    for value, node in enumerate(cluster.turns(cluster.random.choice([1, 1, 2, 3, 6]))):
        cluster.call(node, type="broadcast", message=value)
        origins[value] = node
    expect_delivery(cluster, origins)


def expect_delivery(cluster: Cluster, origins: dict[int, str]) -> None:
    """Every survivor gets each value that any survivor has acknowledged or received."""
    reads = call_all_after_recovery(cluster, type="read")
    values = {value for value, node in origins.items() if node in cluster.ready}
    values.update(*(read["messages"] for _, read in reads))
    expect(values <= set(origins), f"nobody sent {values - set(origins)}")
    for node, read in reads:
        missing = values - set(read["messages"])
        expect(not missing, f"{node} is missing {missing}")


def delivers_and_sleeps(cluster):
    delivers(cluster)
    cluster.run_until(cluster.now + 2 * RECOVERY)
    expect(cluster.last_sent_at < cluster.now - RECOVERY, "the nodes keep sending")


def adds_up(cluster):
    total = 0
    for node in cluster.turns(6):
        delta = cluster.random.randint(0, 4)
        cluster.call(node, type="add", delta=delta)
        total += delta

    for node, read in call_all_after_recovery(cluster, type="read"):
        expect(read["value"] == total, f"{node} reads {read['value']} instead of {total}")


def merges_transactions(cluster):
    """Nobody sees half a transaction, and all end with one that no other has overwritten."""
    reads, latest = [["r", 0, None], ["r", 1, None]], set()
    for value, node in enumerate(cluster.turns(6)):
        steps = cluster.call(node, type="txn", txn=[*reads, ["w", 0, value], ["w", 1, value]])["txn"]
        expect(steps[0][2] == steps[1][2], f"{node} sees half a transaction")
        latest.discard(steps[0][2])
        latest.add(value)

    replies = call_all_after_recovery(cluster, type="txn", txn=reads)
    final = {value for _, reply in replies for _, _, value in reply["txn"]}
    expect(len(final) == 1 and final <= latest, f"the nodes end with {final}, not one of {latest}")


def sells_at_most_once(cluster):
    """Returns the requests of the customers, whom a window serves one at a time."""
    # Either the first ballots race, or there is time for a restart between two customers.
    count, max_gaps = cluster.random.choice([(3, [0.03]), (5, [1, 3])])
    requests = []
    for customer, node in enumerate(cluster.turns(count, max_gaps)):
        if not any(request.node == node and request.is_waiting for request in requests):
            requests.append(cluster.request(node, type="broadcast", message=customer))

    expect_single_sale(cluster, requests)
    return requests


def expect_single_sale(cluster: Cluster, requests: list[SimpleNamespace]) -> None:
    # Windows that get in each other's way need several ballots.
    cluster.run_until(cluster.calm_at + 10 * RECOVERY)
    sales = [request for request in requests if request.reply.get("type") == "broadcast_ok"]
    owners = [sale.body["message"] for sale in sales]
    expect(len(owners) <= 1, f"the seat is sold twice: {owners}")
    expect(owners or not all(request.reply for request in requests), "everyone is rejected")

    votes = [read["messages"] for _, read in call_all_after_recovery(cluster, type="read")]
    expect(not owners or votes.count(owners) > len(votes) / 2, f"no majority reads {owners}")


def sells_once(cluster):
    """Every customer also gets a reply, unless the window is killed."""
    for request in sells_at_most_once(cluster):
        expect(not request.is_waiting, f"{request.node} never replies to {request.body}")


def keeps_a_log(cluster):
    """Each message has one offset, and the highest commit counts."""
    sends, committed = [], {}
    for value, node in enumerate(cluster.turns(8)):
        sends.append(cluster.request(node, type="send", key="k", msg=value))
        if offsets := [send.reply["offset"] for send in sends if send.reply]:
            committed = {"k": max(offsets)}
            cluster.request(node, type="commit_offsets", offsets=committed)

    polls = call_all_after_recovery(cluster, type="poll", offsets={"k": 0})
    expect(all(request.reply for request in cluster.requests), "a request gets no reply")
    log = sorted([send.reply["offset"], send.body["msg"]] for send in sends)
    for node, poll in polls:
        expect(poll["msgs"] == {"k": log}, f"{node} polls {poll['msgs']} instead of {log}")
        listed = cluster.call(node, type="list_committed_offsets", keys=["k"])["offsets"]
        expect(listed == committed, f"{node} lists the commits {listed} instead of {committed}")
