"""Nodes, clients and a network with seeded faults. Times are in virtual seconds."""

import heapq
import itertools
import json
from random import Random
from types import SimpleNamespace

from process import Failure, Journal, Process

MAX_STEPS = 100_000


class Cluster:
    def __init__(self, code, sizes, faults, seed):
        self.code, self.random = code, Random(seed)
        self.names = [f"n{index}" for index in range(self.random.choice(sizes))]
        # One fault can hide another, so each run leaves some out.
        self.faults = [fault for fault in faults if self.random.random() < 0.7]

        self.now = self.last_sent_at = self.calm_at = self.steps = 0
        self.events, self.order, self.cuts = [], itertools.count(), []
        self.processes, self.ready = {}, set()
        self.journals = {name: Journal() for name in self.names}
        self.requests, self.history = [], []

    def record(self, event):
        self.history.append(f"{self.now:8.3f} {event}")

    def schedule(self, time, action, *args):
        heapq.heappush(self.events, (time, next(self.order), action, args))

    def run_until(self, end):
        while self.events and self.events[0][0] <= end:
            self.now, _, action, args = heapq.heappop(self.events)
            action(*args)
            self.steps += 1
            if self.steps > MAX_STEPS:
                raise Failure(f"the run takes over {MAX_STEPS} steps")
        self.now = end

    def start_all(self) -> None:
        for name in self.names:
            self.start(name)
        self.run_until(0)

    def turns(self, count, max_gaps=(0.1, 1, 3)):
        """Runs with faults, and stops `count` times to yield a node for a client's request."""
        gaps = [self.random.uniform(0, self.random.choice(max_gaps)) for _ in range(count)]
        times = list(itertools.accumulate(gaps))
        self.aim_faults(times)

        for time in times:
            self.run_until(time)
            if ready := sorted(self.ready):
                # The first node is the hub or the leader, and gets a larger share.
                yield self.random.choice(ready[:1] + ready)

    def aim_faults(self, times):
        """Begins partitions around the requests, and kills nodes soon after them."""
        random = self.random
        self.calm_at = times[-1] + 5

        if "partition" in self.faults:
            for time in random.choices(times, k=random.randint(1, 2)):
                side = random.sample(self.names, random.randint(1, len(self.names) - 1))
                links = [(a, b) for a in side for b in self.names if b not in side]
                both_ways = links + [(b, a) for a, b in links]
                links = random.choice([both_ways, links, [random.choice(links)]])
                start = max(0, time + random.uniform(-0.5, 0.3))
                end = start + random.choice([random.uniform(0.5, 3), random.uniform(16, 25)])
                self.block(links, start, end)

        victims = []
        if "kill" in self.faults:
            victims = ["n0", *random.sample(self.names[1:], len(self.names) - 3)]
            victims = victims[: random.choice([1, len(victims)])]
            for name in victims:
                self.schedule(random.choice(times) + random.uniform(0, 1.5), self.kill, name)

        if "restart" in self.faults:
            others = [name for name in self.names if name not in victims]
            for name in random.sample(others, random.randint(1, len(others))):
                time = random.choice(times) + random.uniform(0, 1.5)
                self.schedule(time, self.kill, name)
                self.schedule(time + random.uniform(0, 1), self.start, name, random.uniform(0, 0.3))

    def block(self, links: list[tuple[str, str]], start: float, end: float) -> None:
        self.cuts.append((links, start, end))
        self.calm_at = max(self.calm_at, end)

    def cut(self, node: str, others: list[str], start: float, end: float) -> None:
        for other in others:
            self.block([(node, other), (other, node)], start, end)

    def start(self, name, init_delay=0):
        self.record(f"{name} starts")
        self.processes[name] = Process(self, self.journals[name])
        self.resume(name)
        self.schedule(self.now + init_delay, self.initialise, name)

    def initialise(self, name):
        places = list(enumerate(self.names))
        topology = {a: [b for j, b in places if abs(i - j) in (1, 3)] for i, a in places}
        self.call(name, type="init", node_id=name, node_ids=self.names)
        self.request(name, type="topology", topology=topology)
        self.ready.add(name)

    def kill(self, name):
        self.record(f"{name} is killed")
        self.processes.pop(name).kill()
        self.ready.discard(name)
        for request in self.requests:
            if request.node == name:
                request.is_waiting = False

    def resume(self, name, line=""):
        if process := self.processes.get(name):
            process.resume(line)
            if process.deadline is not None:
                self.schedule(process.deadline, self.wake, name)

    def wake(self, name):
        if name in self.processes and self.processes[name].deadline == self.now:
            self.resume(name)

    def request(self, node, **body):
        """Sends a client's request. Its `reply` is empty until the node has replied."""
        request = SimpleNamespace(node=node, body=body, reply={}, is_waiting=True)
        body["msg_id"] = len(self.requests)
        self.requests.append(request)

        self.record(f"c1 -> {node} {body}")
        self.resume(node, json.dumps({"src": "c1", "dest": node, "body": body}) + "\n")
        return request

    def call(self, node, **body):
        """Sends a request that must succeed within a second, and returns its reply."""
        request = self.request(node, **body)
        if request.is_waiting:
            self.run_until(self.now + 1)
        if request.reply.get("type") != body["type"] + "_ok":
            raise Failure(f"{node} did not acknowledge {body}")
        return request.reply

    def send(self, line):
        message = json.loads(line)
        src, dest, body = message["src"], message["dest"], message["body"]
        if dest == "c1":
            self.record(f"{src} -> c1 {body}")
            request = self.requests[body["in_reply_to"]]
            if request.reply:
                raise Failure(f"{src} replied twice to {request.body}")
            request.reply, request.is_waiting = body, False
            return

        cuts = [links for links, start, end in self.cuts if start <= self.now < end]
        is_cut = any((src, dest) in links for links in cuts)
        arrivals = [] if is_cut else self.draw_arrivals()
        for time in arrivals:
            self.schedule(time, self.resume, dest, line + "\n")

        fate = ", ".join(f"arrives at {time:.3f}" for time in arrivals) or "dropped"
        self.record(f"{src} -> {dest} {body}: {fate}{' by a partition' if is_cut else ''}")
        self.last_sent_at = self.now

    def draw_arrivals(self):
        # A slow network has the playground's latency, for the whole run.
        on_time = self.now + (0.4 if "slow" in self.faults else 0.1)
        fault = self.random.choice(["drop", "delay", "duplicate", None, None])
        if self.now >= self.calm_at or fault not in self.faults:
            return [on_time]

        late = on_time + self.random.uniform(0, self.random.choice([0.1, 1, 4]))
        return {"drop": [], "delay": [late], "duplicate": [on_time, late]}[fault]
