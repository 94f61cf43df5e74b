"""The runs of one scenario: an undisturbed one, and then one for each interference at each request and prompt.

Every run is a fork of the prepared simulation, so all begin with the same cluster.
"""

import json
import os
import pickle
import re
import shutil
import traceback
from typing import NamedTuple

from tests.campaigns.interrupted_changes import scenarios
from tests.campaigns.interrupted_changes.clock import CLOCK
from tests.campaigns.interrupted_changes.site import CONTEXT, Observer, Result, Site

ERROR = "an error before the work"
EARLY_TIMEOUT = "a timeout before the work"
TIMEOUT = "a timeout after the work"
LOST_RESPONSE = "a lost response"
REPLACED_TOPIC = "the topic is replaced"
REPLACED_BEFORE_RETRY = "a response is lost, and the topic is replaced before the retry"
NEW_RECORD = "a record is appended"
OTHER_CHANGE = "somebody else changes the resource"
OTHER_CLUSTER = "another cluster takes the address"
KILL = "the process is killed"
AT_PROMPTS = (REPLACED_TOPIC, NEW_RECORD, OTHER_CHANGE, OTHER_CLUSTER, KILL)
AT_REQUESTS = (ERROR, EARLY_TIMEOUT, TIMEOUT, LOST_RESPONSE, REPLACED_BEFORE_RETRY, *AT_PROMPTS)
# A read changes nothing, so there these are equivalent to TIMEOUT and REPLACED_TOPIC.
ONLY_AT_CHANGES = (EARLY_TIMEOUT, REPLACED_BEFORE_RETRY)
PROMPT = "a prompt"
# The positions of an interference that does not overlap the command.
BEFORE_START = -1
AFTER_END = -2
SETTLE_S = 1


class Point(NamedTuple):
    """A request or a prompt of a command."""

    name: str
    is_change: bool = False


class Case(NamedTuple):
    """One interference at one position.

    With `is_typed`, a user types the command in a protected context, so it prompts.
    """

    interference: str | None = None
    position: int | None = None
    is_typed: bool = False


class Observed(NamedTuple):
    """The observed effects of one run. All facts have the format of `Cluster.facts`.

    trace      the facts at each point; only in the undisturbed run
    before     the facts when the colleague began, and `after` when the colleague had finished
    other      the facts of the other cluster that have changed
    history    the new entries of `kcli history`
    undone     the result of `kcli undo` right after the run, with the facts then
    repeated   the same for running the command again, and `undone_again` for an undo after that
    """

    points: list[Point]
    result: Result
    facts: dict
    trace: list[dict]
    before: dict | None
    after: dict | None
    other: set
    history: list[dict]
    undone: tuple[Result, dict] | None = None
    repeated: tuple[Result, dict] | None = None
    undone_again: tuple[Result, dict] | None = None


def changed_keys(previous, facts):
    return {key for key in previous.keys() | facts.keys() if previous.get(key) != facts.get(key)}


class Stage:
    """A scenario with two clusters that are ready for its command."""

    def __init__(self, scenario, directory):
        self.scenario = scenario
        self.site = site = Site(scenario.layout, directory)
        self._topic_ids = {}
        self._home = directory / "user"
        self._colleague_home = directory / "colleague"
        for name, text in scenarios.FILES.items():
            (directory / name).write_text(text.replace("{address}", site.address))
        for home in (self._home, self._colleague_home):
            site.require([self._context_line(), f"context use {CONTEXT}"], home)
        for cluster in reversed(site.clusters):
            site.switch_to(cluster)
            self._fill(cluster)
        site.require(scenario.before, self._home)
        self._label_topics(self._settled_facts(), "original")
        self.start = self.facts()
        self._other_start = site.wait(site.clusters[1].facts())
        self._old_entries = {entry["id"] for entry in self._history(self._home)}

    def _context_line(self):
        line = f"context set {CONTEXT} --bootstrap-server {self.site.address}"
        if self.scenario.layout.has_registry:
            line += f" --schema-registry http://127.0.0.1:{self.site.registry_port}"
        if self.scenario.layout.has_authentication:
            jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="secret";'
            (self.site.directory / "ann.properties").write_text(
                f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={jaas}\n"
            )
            line += " --command-config ann.properties"
        return line

    def _fill(self, cluster):
        """Set up the scenario's initial state.

        A group gets its type from its first member, so offset commits come last.
        """
        setup_lines = [*map(self._expand, self.scenario.given)]
        commits = [line for line in setup_lines if "--reset-offsets" in line]
        self.site.require([line for line in setup_lines if line not in commits], self._colleague_home)
        if self.scenario.prepare is not None:
            self.site.wait(self.scenario.prepare(cluster))
        self.site.require(commits, self._colleague_home)

    def _expand(self, line):
        directory = self.site.directory / self.site.cluster.id
        if "{observer}" in line:
            meta = (directory / "node1" / "meta.properties").read_text()
            line = line.replace("{observer}", re.search(r"directory\.id=(\S+)", meta)[1])
        return self.site.cluster.with_token(line.replace("{cluster}", str(directory)))

    def facts(self):
        """Return the cluster's facts, with each topic ID replaced by the topic's creator, as IDs vary between runs."""
        facts = self.site.wait(self.site.clusters[0].facts())
        labels = {key: self._topic_ids.get(value, "new") for key, value in facts.items() if key[0] == "topic"}
        return {key: value for key, value in (facts | labels).items() if key[0] not in self.scenario.ignored}

    def _label_topics(self, facts, label):
        for key, value in facts.items():
            if key[0] == "topic":
                self._topic_ids.setdefault(value, label)

    def _settled_facts(self):
        self.site.pass_time(SETTLE_S)
        return self.site.facts()

    def _history(self, home):
        if not _journal_files(home):
            return []
        result = self.site.run("history --json", home)
        assert result.code == 0, result
        return json.loads(result.output)["changes"]

    def interfere_as(self, colleague):
        """Apply a colleague's concurrent change, and return the cluster's facts before and after it."""
        before = self.facts()
        self._label_topics(self.site.facts(), "new")
        if colleague.line is None:
            self.site.wait(scenarios.replace_topic(self.site.cluster, self.scenario.topic))
        else:
            self.site.run(colleague.line, self._colleague_home)
        self._label_topics(self.site.facts(), "the colleague's")
        return before, self.facts()

    def append_record(self):
        """Append a record to the scenario's topic, and return the cluster's facts before and after that."""
        before = self.facts()
        self.site.wait(scenarios.append_record(self.site.cluster, self.scenario.topic))
        return before, self.facts()

    def allows(self, interference):
        """Return whether the scenario has the topic or the colleague that an interference needs."""
        if interference in (REPLACED_TOPIC, REPLACED_BEFORE_RETRY, NEW_RECORD):
            return self.scenario.topic is not None
        return interference != OTHER_CHANGE or self.scenario.colleague is not None

    def colleague(self, interference):
        if interference in (REPLACED_TOPIC, REPLACED_BEFORE_RETRY):
            return scenarios.REPLACEMENT if self.scenario.topic else None
        return self.scenario.colleague if interference == OTHER_CHANGE else None

    def observe(self, case):
        """Run a case in a fork."""
        return in_fork(self._home, lambda home: self._observe(case, home))

    def _observe(self, case, home):
        site, line = self.site, self._expand(self.scenario.line)
        if case.is_typed:
            site.require([f"context set {CONTEXT} --protected"], home)
        observer = _Interferer(self, case)
        if case.position == BEFORE_START:
            observer.interfere()
        result = site.run(_typed(line) if case.is_typed else line, home, observer, is_typed=case.is_typed)
        if case.position == AFTER_END:
            observer.interfere()
        site.switch_to(site.clusters[0])
        self._settled_facts()
        other = changed_keys(self._other_start, site.wait(site.clusters[1].facts()))
        is_recorded = _journal_files(home) != _journal_files(self._home)
        history = (
            [entry for entry in self._history(home) if entry["id"] not in self._old_entries] if is_recorded else []
        )
        observed = Observed(
            observer.points, result, self.facts(), observer.trace, *observer.colleague_facts, other, history
        )
        is_final = case.is_typed or case.interference in (NEW_RECORD, REPLACED_BEFORE_RETRY)
        if is_final or (observed.facts == self.start and not history):
            return observed
        if history and not self.scenario.before:
            observed = observed._replace(undone=in_fork(home, lambda copy: self._run("undo --yes", copy)))
        if self.scenario.is_repeatable and observed.before is None and result.code != 0:
            observed = observed._replace(repeated=self._run(line, home))
            if observed.undone:
                observed = observed._replace(undone_again=self._run("undo --yes", home))
        return observed

    def _run(self, line, home):
        result = self.site.run(line, home)
        self._settled_facts()
        return result, self.facts()


def in_fork(home, work):
    """Run `work` in a forked process with a copy of the user's home directory, and return its result."""
    reader, writer = os.pipe()
    copy = home.with_name(f"{home.name}-copy")
    shutil.copytree(home, copy)
    if (pid := os.fork()) == 0:
        try:
            CLOCK.detach()
            outcome = work(copy), None
        except BaseException:
            outcome = None, traceback.format_exc()
        with os.fdopen(writer, "wb") as file:
            pickle.dump(outcome, file)
        os._exit(0)
    os.close(writer)
    with os.fdopen(reader, "rb") as file:
        result, error = pickle.load(file)
    os.waitpid(pid, 0)
    shutil.rmtree(copy)
    assert error is None, error
    return result


def _journal_files(home):
    return {path.name for path in home.glob("*/journal/*/*.json")}


def _typed(line):
    """Return the command line without --yes and --force, so that it prompts.

    Reassignment planners get --execute, which --yes implied.
    """
    is_planner = re.match(r"reassign-partitions (demote|drain|place|set-rf) ", line)
    return re.sub(r" --(yes|force)\b", " --execute" if is_planner else "", line)


class _Interferer(Observer):
    """Records a command's requests and prompts, and injects the case's interference at one of them."""

    def __init__(self, stage, case):
        self._stage = stage
        self._case = case
        self.points = []
        self.trace = []
        self.colleague_facts = None, None

    def _is_due(self, point):
        self.points.append(point)
        if self._case.interference is None:
            self.trace.append(self._stage.facts())
        return len(self.points) - 1 == self._case.position

    def on_prompt(self):
        if self._is_due(Point(PROMPT)):
            self.interfere()

    def on_request(self, request, forward):
        name = request.name
        if name == scenarios.REPLACEMENT.seen_by and not request.includes_topic(self._stage.scenario.topic):
            name = "DescribeOtherTopics"
        if not self._is_due(Point(name, request.is_change)):
            return forward()
        interference = self._case.interference
        if interference == NEW_RECORD:
            response = forward()
            self.interfere()
            return response
        if interference in (TIMEOUT, LOST_RESPONSE, REPLACED_BEFORE_RETRY, KILL):
            forward()
        if interference in (ERROR, EARLY_TIMEOUT, TIMEOUT):
            return request.error(is_timeout=interference != ERROR)
        self.interfere()
        return forward() if interference in (REPLACED_TOPIC, OTHER_CHANGE) else None

    def interfere(self):
        site, interference = self._stage.site, self._case.interference
        if colleague := self._stage.colleague(interference):
            self.colleague_facts = self._stage.interfere_as(colleague)
        elif interference == NEW_RECORD:
            self.colleague_facts = self._stage.append_record()
        elif interference == OTHER_CLUSTER:
            site.switch_to(site.clusters[1])
        elif interference == KILL:
            site.kill()
