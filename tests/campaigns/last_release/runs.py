"""Runs a line with each version. Each run is a fork of one simulated cluster, so all start with the same state."""

import dataclasses
import importlib
import logging
import multiprocessing
import os
import random
import shlex
import sys
import tempfile
import traceback
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

from kcli_protocol.records import batch
from tests.campaigns.degraded_cluster.runs import adopt_clock, final_screen
from tests.campaigns.interrupted_changes.clock import CLOCK
from tests.campaigns.interrupted_changes.cluster import Layout
from tests.campaigns.interrupted_changes.runs import in_fork
from tests.campaigns.interrupted_changes.site import CLUSTER_IDS, CONTEXT, Observer, Site
from tests.campaigns.interrupted_changes.wire import KafkaRequest
from tests.campaigns.last_release import outcomes, plays
from tests.campaigns.last_release.differences import CRASH, Difference
from tests.campaigns.last_release.outcomes import Outcome
from tests.campaigns.last_release.plays import Play
from tests.campaigns.last_release.versions import Caller, Version
from tests.support.running import forks
from tests.support.servers.nodes import HOST

LAYOUT = Layout(brokers=3, has_registry=True)
SETTLE_S = 1
# A write rate is a size divided by an age. At this age of the logs, the seconds that a run takes hardly count.
LOG_AGE_S = 210
ERRORS_FILE = "errors.txt"
# How often these are sent depends on the timing, and they change nothing that lasts.
MEMBERSHIP = ("JoinGroup", "SyncGroup", "LeaveGroup", "Heartbeat", "ShareFetch", "ShareAcknowledge", "Telemetry")
VARYING_FIELDS = ("timeout_ms", "member_id", "generation_id_or_member_epoch", "committed_leader_epoch", "topic_id")

_stage = None  # of this worker process


class Program:
    """The modules of one version. They are imported once, beside those of the checkout, which runs the cluster."""

    def __init__(self, version: Version) -> None:
        self._version = version
        self._modules = {}
        own_modules = _remove_modules_of_kcli()
        own_path = [*sys.path]
        try:
            self._activate()
            for package in forks.LAZY_PACKAGES["kcli"]:
                forks.import_with_all_modules(package)
        finally:
            self._modules = _remove_modules_of_kcli()
            sys.modules.update(own_modules)
            sys.path[:] = own_path
        assert Path(self._modules["kcli"].__file__).parents[1] == version.source

    def call(self, words: Sequence[str], home: Path) -> int:
        """Become this version, and run a line. Only a command's own process may call this."""
        self._activate()
        environment = self._version.environment(home)
        os.environ.clear()
        os.environ.update(environment)
        os.chdir(home)
        random.seed(0)
        return sys.modules["kcli.cli"].run(words)

    def _activate(self) -> None:
        _remove_modules_of_kcli()
        sys.modules.update(self._modules)
        sys.path[:0] = [str(self._version.source), str(self._version.source / "server")]


def _remove_modules_of_kcli() -> dict[str, object]:
    return {name: sys.modules.pop(name) for name in [*sys.modules] if name.startswith("kcli")}


class Stage(Site):
    """A filled cluster, and a home directory with the user's files and the contexts that the old version has made."""

    def __init__(self, directory: Path, old: Program, new: Program) -> None:
        super().__init__(LAYOUT, directory, cluster_ids=CLUSTER_IDS[:1])
        self._programs = (old, new)
        self._program = old
        self._home = directory / "home"
        self._home.mkdir()
        for name, text in plays.FILES.items():
            (directory / name).write_text(text)
            (self._home / name).write_text(text)
        cluster = f"--bootstrap-server {self.address} --schema-registry http://{HOST}:{self.registry_port}"
        contexts = [f"context set {name} {cluster} --throttle 1MB" for name in (CONTEXT, "staging")]
        self.require([*contexts, f"context use {CONTEXT}"], self._home)
        # An earlier version may not understand these lines, or the journal that they leave.
        self._program = None
        administrator = directory / "administrator"
        self.require([contexts[0], f"context use {CONTEXT}", *plays.CONTENTS], administrator)
        self.pass_time(LOG_AGE_S)

    def call_kcli(self, words):
        sys.addaudithook(self._allow_only_own_ports)
        if self._program is None:
            return super().call_kcli(words)
        home = Path(os.environ["HOME"])
        # Only the line that is compared has this file. The site puts both streams into one pipe.
        if (home / ERRORS_FILE).exists() and not sys.stdout.isatty():
            os.dup2(os.open(home / ERRORS_FILE, os.O_WRONLY), 2)
        return self._program.call(words, home)

    def _allow_only_own_ports(self, event, arguments):
        """End a command before it looks up or reaches an address that an example or a default has supplied."""
        if event == "socket.getaddrinfo" and arguments[0] not in (HOST, HOST.encode()):
            raise SystemExit(f"{arguments[0]} is not the campaign's cluster")
        own_addresses = (*self.addresses, f"{HOST}:{self.registry_port}")
        if event == "socket.connect" and ":".join(map(str, arguments[1][:2])) not in own_addresses:
            raise SystemExit(f"{arguments[1]} is not the campaign's cluster")

    def compare(self, play: Play) -> list[Difference]:
        old, new = (self._outcome(play, program) for program in self._programs)
        return [*outcomes.compare(play.line, old, new)]

    def _outcome(self, play: Play, program: Program) -> Outcome:
        return in_fork(self._home, lambda home: self._run(play, program, home))

    def _run(self, play: Play, program: Program, home: Path) -> Outcome:
        self._program = program
        self.wait(adopt_clock(self.cluster.nodes[0].clock))
        if play.preparation:
            self.require([play.preparation], home)
            self.pass_time(SETTLE_S)
        (home / ERRORS_FILE).write_text("")
        self.is_in_script = play.line.caller is Caller.SCRIPT
        recorder = Recorder(self.cluster[0].broker)
        text = shlex.join(play.line.words) + (f" < {play.input_file}" if play.input_file else "")
        result = self.run(text, home, recorder, is_typed=play.line.is_terminal)
        return Outcome(result.code, final_screen(result.output), (home / ERRORS_FILE).read_text(), recorder.changes())


class Recorder(Observer):
    """Records the changes that a command sends, regardless of how it divides them into requests."""

    def __init__(self, broker) -> None:
        self._broker = broker
        self._changes = set[str]()
        self._produced = Counter[str]()
        self._sent_batches = set[tuple]()
        self._committed: dict[str, int] = {}

    def changes(self) -> set[str]:
        produced = (f"Produce {count} records to {topic}" for topic, count in self._produced.items())
        committed = (f"OffsetCommit {partition} offset={offset}" for partition, offset in self._committed.items())
        return {*self._changes, *produced, *committed}

    def on_request(self, request, forward):
        if not request.is_change or request.name.endswith(MEMBERSHIP) or "Telemetry" in request.name:
            return forward()
        if not isinstance(request, KafkaRequest):
            self._changes.add(request.name)
        elif request.name == "Produce":
            for topic in request.message.topic_data:
                for data in topic.partition_data:
                    self.count_records(self._name_of(topic), data.index, data.records)
        elif request.name == "OffsetCommit":
            for topic in request.message.topics:
                for partition in topic.partitions:
                    place = f"{request.message.group_id} {self._name_of(topic)}-{partition.partition_index}"
                    self._committed[place] = partition.committed_offset
        else:
            self._changes.update(f"{request.name} {' '.join(row)}" for row in _rows(request.message))
        return forward()

    def count_records(self, topic: str, partition: int, records: bytes) -> None:
        """Count an idempotent producer's batch once, as the broker does, however often it is retried."""
        for _, header in batch.headers(records):
            count = header.last_offset_delta + 1
            identity = (topic, partition, header.producer_id, header.producer_epoch, header.base_sequence, count)
            if header.producer_id < 0 or identity not in self._sent_batches:
                self._produced[topic] += count
            self._sent_batches.add(identity)

    def _name_of(self, topic) -> str:
        return topic.name or self._broker.image.topic_names[topic.topic_id]


def _rows(message) -> list[list[str]]:
    """Flatten a message: each innermost structure becomes a row, which begins with the fields around it."""
    fields = []
    inner_rows = []
    defaults = type(message)()
    for name in (field.name for field in dataclasses.fields(message) if field.name not in VARYING_FIELDS):
        value = getattr(message, name)
        if isinstance(value, list | tuple) and value and dataclasses.is_dataclass(value[0]):
            inner_rows += [row for element in value for row in _rows(element)]
        elif value not in (getattr(defaults, name), []) and not isinstance(value, bytes | memoryview):
            fields.append(f"{name}={value}")
    return [[*fields, *row] for row in inner_rows or [[]]]


def compare_runs(old: Version, new: Version, chosen: Sequence[Play], jobs: int) -> Iterator[Difference]:
    with (
        tempfile.TemporaryDirectory(prefix="kcli-last-release-") as directory,
        multiprocessing.get_context("fork").Pool(jobs) as pool,
    ):
        for differences in pool.imap(_compare_safely, [(play, old, new, directory) for play in chosen]):
            yield from differences


def _compare_safely(arguments: tuple[Play, Version, Version, str]) -> list[Difference]:
    global _stage
    play, old, new, directory = arguments
    if _stage is None:
        CLOCK.detach()
        CLOCK.install()
        logging.getLogger().addHandler(logging.NullHandler())  # for the nodes
        for library in forks.LAZY_LIBRARIES["kcli"]:
            importlib.import_module(library)
        _stage = Stage(Path(tempfile.mkdtemp(dir=directory)), Program(old), Program(new))
    try:
        differences = _stage.compare(play)
        # Commands also read the real clock, so a busy machine can change one run. A regression occurs again.
        repeated = _stage.compare(play) if differences else []
    except AssertionError:
        return [Difference(CRASH, play.line, "", traceback.format_exc())]
    return [difference for difference in differences if difference in repeated]
