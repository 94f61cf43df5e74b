"""Brings a cluster into a state, runs all readers on both machines, and follows their advice."""

import json
import re
import textwrap
from abc import ABC, abstractmethod

from kcli.printing import print_result
from tests.campaigns.cluster_states import states
from tests.campaigns.cluster_states.states import FAST, OTHER, OWN, READERS

TERMINAL_CODES = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]")
TIME_LEFT = re.compile(r"\d+ ?[smhd] left")
# A suggested command that changes the cluster, without the cluster's address.
ADVICE = re.compile(r"kcli (reassign (?:apply|drain|unthrottle|stop)\b[^\r\n]*)")
REST = "reassign status --watch --timeout 2m"


class Stage(ABC):
    """A cluster as `states.py` describes it, and two machines whose current context is that cluster."""

    has_virtual_time = False

    def __init__(self, directory):
        self.directory = directory

    @abstractmethod
    def afresh(self, work, *arguments):
        """Return `work(self, *arguments)`, which begins with the cluster at rest and with empty journals."""

    @abstractmethod
    def run(self, line, machine, *, is_typed=False):
        """Run a kcli command, and return its exit code and output."""

    @abstractmethod
    def pause_job(self, line, meanwhile):
        """Run a command on the machine OWN until it has begun a move, call `meanwhile`, and kill the command."""

    @abstractmethod
    def until(self, condition, description):
        """Let time pass until the condition holds."""

    def require(self, *lines, machine=OWN):
        for line in lines:
            code, output = self.run(line, machine)
            assert code == 0, f"kcli {line}: exit code {code}\n{output}"

    def write(self, name, text):
        (self.directory / name).write_text(text)

    def create_topics(self):
        for name, text in states.FILES.items():
            self.write(name, text)
        self.require(*states.TOPICS)
        self.until(lambda: self.run("log-dirs --describe", OWN)[1].count('"orders-') == 6, "the replicas")
        self.require(states.FILL)

    def kill_job(self, line):
        self.pause_job(line, lambda: None)

    def wait_for_moves(self):
        self.until(lambda: "No partition reassignments" in self.run("reassign --list", OTHER)[1], "the moves")

    def wait_for_broker(self, broker, *, is_alive):
        def is_listed():
            return bool(re.search(rf"(?m)^{broker}\*? .* up$", self.run("brokers", OTHER)[1]))

        self.until(lambda: is_listed() == is_alive, f"broker {broker}")

    def disk_with(self, partition):
        """Return the log directory in which broker 2 has this partition."""
        [broker] = json.loads(self.run("log-dirs --describe --broker-list 2", OTHER)[1].splitlines()[-1])["brokers"]
        return next(
            directory["logDir"]
            for directory in broker["logDirs"]
            if any(replica["partition"] == partition for replica in directory["partitions"])
        )

    def wait_for_failed_disk(self):
        # A broker notices the failure when it writes.
        self.require(f"topics create more --replica-assignment {','.join(['0:2'] * 4)}")
        describe = "topics --describe --topic orders --under-replicated-partitions"
        self.until(lambda: "orders" in self.run(describe, OTHER)[1], "the failure of the disk")

    def status(self, machine, option=""):
        self.run(f"reassign status {option} --json > status.json", machine)
        return json.loads((self.directory / "status.json").read_text())


def play(stage, names, *, follows_advice=True):
    """Print the wrong results in each of these states, and return their number."""
    failed = 0
    for name in names:
        reports, advice = stage.afresh(_read_state, states.STATES[name])
        advice = advice if follows_advice else []
        for machine, command in advice:
            reports += stage.afresh(_follow_advice, states.STATES[name], machine, command)
        failed += len(reports)
        print_result(f"{name}: {len(advice)} suggestions followed, {len(reports)} wrong results")
        for report in reports:
            print_result(textwrap.indent(report, "    "))
    print_result(f"{len(names)} states, {failed} wrong results")
    return failed


def _read_state(stage, state):
    """Return a report for each wrong result, and the (machine, command) pairs that the readers have suggested."""
    reports = []
    advice = []

    def read():
        for machine, expected in zip((OWN, OTHER), state.status, strict=True):
            reports.extend(_wrong_verdicts(stage, machine, expected))
            for reader, line in READERS.items():
                code, output = stage.run(line, machine, is_typed=True)
                output = TERMINAL_CODES.sub("", output)
                faults = _faults(state, reader, code, " ".join(output.split()))
                reports.extend(f"{reader} on the {machine} machine {fault}:\n{output}" for fault in faults)
                if reader in ("status", "list", "doctor"):
                    advice.extend((machine, command.strip()) for command in ADVICE.findall(output))
        for machine, expected in zip((OWN, OTHER), state.on_purpose or state.status, strict=True):
            if (actual := stage.status(machine, "--ignore-cordons")["state"]) != expected:
                reports.append(f"with --ignore-cordons, the {machine} machine has '{actual}' instead of '{expected}'")
        for check in state.checks:
            reports.extend(check(stage))

    _visit(stage, state, read)
    missing = [start for start in state.advice if not any(command.startswith(start) for _, command in advice)]
    reports.extend(f"no reader suggests '{start}'" for start in missing)
    state.leave(stage)
    reports.extend(_unrest(stage, "in the end"))
    # Each command is followed once, on the first machine that has suggested it.
    return reports, [(machine, command) for command, machine in {text: name for name, text in advice[::-1]}.items()]


def _follow_advice(stage, state, machine, command):
    """Enter the state anew, and run a suggested command. It has to succeed, and the cluster has to come to rest."""
    reports = []

    def follow():
        line = command
        if command.startswith("reassign apply"):  # the entry has another id this time
            line = f"reassign apply {stage.status(machine)['run']['id']}"
        if re.match("reassign (apply|drain)", line) and "--end" not in line:
            line += f" --throttle {FAST}"
        code, output = stage.run(f"{line} --yes", machine)
        if code and not (command in state.limits and state.limits[command] in output):
            reports.append(f"'{line}' on the {machine} machine fails:\n{output}")
        if "unthrottle" in command and any(stage.status(machine)["unusedThrottles"].values()):
            reports.append(f"'{line}' on the {machine} machine leaves throttles:\n{output}")

    _visit(stage, state, follow)
    if state.can_stop or "unthrottle" in command:  # no command mends a broker, and a throttle is not the whole job
        state.leave(stage)
    if command in state.limits:
        stage.require(f"{command} --end --yes" if "drain" in command else "reassign unthrottle --leftovers")
    return [*reports, *_unrest(stage, f"after '{command}'", [machine])]


def _visit(stage, state, action):
    def enter_and_act():
        state.enter(stage)
        action()

    if state.job:
        stage.pause_job(state.job, enter_and_act)
    else:
        enter_and_act()


def _wrong_verdicts(stage, machine, expected):
    if (actual := stage.status(machine)["state"]) != expected:
        yield f"status --json on the {machine} machine has the state '{actual}' instead of '{expected}'"
    code, output = stage.run("reassign status --watch --timeout 1s", machine)
    if code != (0 if expected == "idle" else 1):
        yield f"status --watch on the {machine} machine exits with {code}:\n{output}"


def _faults(state, reader, code, output):
    if reader in state.shows and not re.search(state.shows[reader], output):
        yield f"does not show '{state.shows[reader]}'"
    if reader == "can-stop" and code != state.can_stop:
        yield f"exits with {code}"
    if not state.is_copying and TIME_LEFT.search(output):
        yield "shows a time left"
    if "is refilling" in output and "is refilling" not in state.shows.get("status", ""):
        yield "shows a refill"
    if ("unthrottle" in output and (state.is_copying or state.job)) or ("Throttles " in output and state.is_copying):
        yield "takes a throttle for unused"
    if "Traceback" in output:
        yield "crashes"


def _unrest(stage, when, machines=(OWN, OTHER)):
    for machine in machines:
        code, output = stage.run(REST, machine)
        if code:
            yield f"{when}, the cluster is not at rest for the {machine} machine:\n{output}"
