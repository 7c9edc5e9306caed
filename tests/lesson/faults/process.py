"""Runs an unchanged program in a thread, with stand-ins for its input, output, clock and disk."""

import builtins
import io
import traceback
from queue import Empty, SimpleQueue
from threading import Thread
from types import SimpleNamespace


class Failure(Exception):
    """A program has crashed or broken its promise."""


class Journal(io.StringIO):
    """A file of which only the flushed part survives a kill."""

    flushed = ""

    def flush(self):
        self.flushed = self.getvalue()

    def fileno(self):
        return 3

    def reopen(self, _path, _mode):
        self.seek(self.truncate(len(self.flushed)))
        return self


class Process:
    """Takes turns with the cluster, so a run depends only on its seed."""

    def __init__(self, cluster, journal):
        self.cluster, self.line, self.deadline = cluster, "", None
        self.inputs, self.outcomes = SimpleQueue(), SimpleQueue()

        modules = {
            "os": SimpleNamespace(read=lambda *_: self.line.encode(), fsync=lambda _: None),
            "random": cluster.random,
            "select": SimpleNamespace(select=self.select),
            "sys": SimpleNamespace(stdin=iter(self.wait, None), stderr="stderr"),
            "time": SimpleNamespace(monotonic=lambda: cluster.now),
        }
        stand_ins = {
            "__import__": lambda name, *rest: modules.get(name) or __import__(name, *rest),
            "open": journal.reopen,
            "print": lambda line, *_, file=None, flush=False: file or cluster.send(line),
        }
        Thread(target=self.run, args=[vars(builtins) | stand_ins], daemon=True).start()

    def resume(self, line=""):
        """Runs the program until it waits again. Without a line, its wait times out."""
        self.inputs.put(line)
        try:
            error = self.outcomes.get(timeout=60)
        except Empty:
            error = "the program never waits"
        if error:
            raise Failure(error)

    def kill(self):
        self.inputs.put(None)

    # The rest runs in the program's thread.

    def run(self, stand_ins):
        self.inputs.get()
        try:
            exec(self.cluster.code, {"__builtins__": stand_ins})  # noqa: S102
            self.outcomes.put("the program exited")
        except Failure as failure:
            self.outcomes.put(str(failure))
        except Exception:  # noqa: BLE001
            self.outcomes.put("the program crashed\n" + traceback.format_exc())

    def wait(self):
        self.outcomes.put(None)
        self.line = self.inputs.get()
        if self.line is None:
            raise SystemExit
        return self.line

    def select(self, readers, _writers, _errors, timeout):
        # The extra microsecond gets past the program's own deadline despite rounding.
        self.deadline = None if timeout is None else self.cluster.now + timeout + 1e-6
        return (readers if self.wait() else []), [], []
