"""One seed: two operators type Kafka's actions and kcli's commands for overlapping plans, each after its dry run.

Brokers fail only between commands, so that a dry run can be exact. The controller may reject single partitions.
"""

import signal
from collections import Counter
from random import Random
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.moves import ANY, ReassignmentPlan, TargetReplicas
from tests.campaigns.reassignments.admin import ModelAdmin
from tests.campaigns.reassignments.clock import ModelClock
from tests.campaigns.reassignments.cluster import Disk, ModelCluster, ModelPartition
from tests.campaigns.reassignments.layouts import MB
from tests.campaigns.reassignments.reports import dry_runs, statements
from tests.campaigns.reassignments.reports.steps import Result, Snapshot, Step
from tests.campaigns.reassignments.stories import options, write_plan
from tests.support.fake_admin.world import run
from tests.support.running.operator import Operator

BROKERS = range(4)
COMMANDS = 8
ROUND_S = 10
WRITE_RATE = 2 * MB
LOW_RATE = 1 * MB  # a partition with writes never catches up
SUFFICIENT_RATE = 50 * MB  # for all partitions at once
PATIENCE_S = 200  # then the operator interrupts the run
FINAL_ROUNDS = 10
KAFKA_ACTIONS = ("execute", "verify", "cancel")
WEIGHTS = {"execute": 4, "verify": 2, "cancel": 3, "stop": 2, "apply": 3, "rollback": 2}
PLAN_FILE = "plan.json"


class RecordingAdmin(ModelAdmin):
    """Notes in `step` what the controller has made of each request."""

    step = None

    def alter_partition_reassignments(self, targets, **arguments):
        errors = super().alter_partition_reassignments(targets, **arguments)
        for tp, error in errors.items():
            (self.step.rejected if error else self.step.accepted if targets[tp] else self.step.cancelled).add(tp)
        return errors


class Machine:
    """An operator's home directory, plans, and history after the last command."""

    def __init__(self, home):
        home.mkdir()
        self.home = home
        self.plans = []
        self.entries = []

    def rollback_plan(self):
        """A rollback without an id undoes the newest entry, or resumes it if that is a rollback."""
        entry = self.entries[-1]
        rows = entry["plan" if entry["action"] == "rollback" else "former"]["partitions"]
        return [_target((row["topic"], row["partition"]), row["replicas"]) for row in rows]


class Job(NamedTuple):
    machine: Machine
    plan: tuple


class TypedPlans:
    """One seeded sequence of commands. `counts` tallies the events; `play` raises AssertionError."""

    def __init__(self, seed, home):
        self.counts = Counter()
        self._rng = rng = Random(seed)
        self._cluster = _build_cluster(rng)
        self._admin = RecordingAdmin(self._cluster)
        self._admin.reports_epochs = True
        self._machines = [Machine(home / name) for name in ("ann", "bob")[: rng.choice([1, 1, 2])]]
        self._rates = rng.choice(
            [[SUFFICIENT_RATE], [LOW_RATE], [LOW_RATE, SUFFICIENT_RATE], [LOW_RATE, SUFFICIENT_RATE]]
        )
        self._jobs = {}  # the job that has last reassigned each partition
        self._interruption_s = None
        self._transcript = []

    def play(self):
        try:
            for _ in range(COMMANDS):
                self._type_command(self._rng.choice(self._machines))
                self._disturb()
            self._finish_moves()
        except AssertionError as error:
            error.add_note("\n".join(self._transcript))
            raise

    # -- the commands

    def _type_command(self, machine):
        rng = self._rng
        [action] = rng.choices([*WEIGHTS], WEIGHTS.values())
        if not machine.entries or (not self._cluster.moving and rng.random() < 0.6):
            action = "execute"
        plan = self._choose_plan(machine, action)
        write_plan(machine.home / PLAN_FILE, plan)
        targets = {target.topic_partition: {*target.replicas} for target in plan}
        journal = Operator(self._admin, machine.home).entries()
        step = self._admin.step = Step(action, targets, Snapshot.of(self._cluster), journal)
        candidates = sorted(targets or self._cluster.moving)
        self._admin.rejected_partitions = {rng.choice(candidates)} if candidates and rng.random() < 0.2 else set()
        words = self._choose_words(action)
        self._transcript.append(_describe(step, self._cluster))
        self._rehearse(machine, step, words)
        words += ["--yes"] * (action not in KAFKA_ACTIONS) + rng.choice([[], ["--json"]])
        step.result = self._run(machine, *words)
        step.after = Snapshot.of(self._cluster)
        self._jobs |= dict.fromkeys(step.accepted & targets.keys(), Job(machine, tuple(plan)))
        self._check(machine, step)

    def _choose_plan(self, machine, action):
        rng = self._rng
        if action in ("stop", "rollback"):
            return machine.rollback_plan() if action == "rollback" else []
        if not machine.plans or rng.random() < {"execute": 0.85, "apply": 0.2}.get(action, 0):
            partitions = rng.sample([*self._cluster.partitions()], rng.randint(1, 3))
            alive = sorted(self._cluster.alive)
            machine.plans.append(
                [_target(partition.topic_partition, rng.sample(alive, rng.randint(1, 2))) for partition in partitions]
            )
            return machine.plans[-1]
        plan = rng.choice([*machine.plans[-2:], machine.plans[-1]])
        return plan[:1] if action == "cancel" and rng.random() < 0.4 else plan

    def _choose_words(self, action):
        rng = self._rng
        words = [action] if action in ("stop", "rollback") else [action, PLAN_FILE]
        if action in KAFKA_ACTIONS and rng.random() < 0.4:
            words = [f"--{action}", "--reassignment-json-file", PLAN_FILE]
        if action in ("execute", "apply"):
            words += ["--throttle", str(rng.choice(self._rates))]
        if action in ("apply", "rollback"):
            words += ["--interval", str(2000 * ROUND_S), "--broker-timeout", f"{ROUND_S}s"]
            words += ["--force"] * (rng.random() < 0.2)
        return words + ["--additional"] * (action == "execute" and rng.random() < 0.9)

    def _rehearse(self, machine, step, words):
        def files():
            return {path: path.read_bytes() for path in machine.home.rglob("*.json")}

        previous_files = files()
        step.dry_run = self._run(machine, *words, "--dry-run", "--json")
        assert files() == previous_files, f"the dry run of {step.action} changes the journal"
        assert Snapshot.of(self._cluster) == step.before, f"the dry run of {step.action} changes the cluster"

    def _run(self, machine, *words):
        """Run a command at the start of a round, so that no move ends during the pauses of a preview or a view."""
        self._interruption_s = self._cluster.now_s + PATIENCE_S
        with ModelClock(self._cluster, self._pass_round, ROUND_S, self._interruption_s + PATIENCE_S).installed():
            result = Result(*run(["reassign", *words], self._admin, machine.home))
        self._transcript.append(f"{machine.home.name}$ kcli reassign {' '.join(words)}")
        self._transcript.append(f"{result.data or result.output}\n{result.errors}exit {result.exit_code}")
        return result

    def _check(self, machine, step):
        self.counts[f"{step.action} with exit code {step.result.exit_code}"] += 1
        self.counts["partly rejected commands"] += bool(step.rejected and (step.accepted or step.cancelled))
        assert not step.is_interrupted or LOW_RATE in self._rates, "a run does not end, although all rates suffice"
        previous_entries = machine.entries
        machine.entries = self._run(machine, "history", "--json").data["entries"]
        statements.check_result(step)
        statements.check_history(step, previous_entries, machine.entries)
        dry_runs.check_moves(step)
        statements.check_status(self._run(machine, "status", "--json").data, machine.entries, step.after)
        dry_runs.check_configs(step)

    # -- the end

    def _finish_moves(self):
        """Take over all moves at once, each plan on its machine, with a sufficient rate. All these runs must end."""
        for broker in sorted({*BROKERS} - self._cluster.alive):
            self._cluster.start_broker(broker)
        jobs = dict.fromkeys(self._jobs[tp] for tp in sorted(self._cluster.moving))
        operators = [Operator(ModelAdmin(self._cluster), job.machine.home) for job in jobs]
        try:
            for job, operator in zip(jobs, operators, strict=True):
                plan = ReassignmentPlan(
                    tuple(target for target in job.plan if self._jobs.get(target.topic_partition, job) == job)
                )
                operator.apply(plan, options(SUFFICIENT_RATE // MB)._replace(force=True))
            self.counts["ends with concurrent runs"] += len(operators) > 1
            if blocked := self._unfinished_after_waiting(operators):
                self._check_blocked_runs(blocked)
        finally:
            for operator in operators:
                self._transcript += operator.output
                operator.kill()

    def _unfinished_after_waiting(self, operators):
        for _ in range(FINAL_ROUNDS):
            operators = [operator for operator in operators if not operator.step(1000 * self._cluster.now_s)]
            self._tick(PATIENCE_S)
        return operators

    def _check_blocked_runs(self, operators):
        """A run keeps a low rate that another move uses, or that has replaced its own. Its advice must then help."""
        failure = "a run does not end, although all ask for a sufficient rate"
        for operator in operators:
            throttle = operator.run.state.throttle
            own_rates = {rate for key, rate in throttle.written.items() if key.name in map(str, throttle.lower)}
            was_lowered_since = SUFFICIENT_RATE in own_rates
            assert len(operators) > 1 or was_lowered_since, failure
            assert any(line.endswith(f"kcli reassign throttle {SUFFICIENT_RATE}") for line in operator.output), failure
        self._run(operators[0], "throttle", str(SUFFICIENT_RATE))
        assert not self._unfinished_after_waiting(operators), "a run does not end after the command that it suggests"
        self.counts["runs that keep the low rate of another job"] += 1

    # -- time and failures

    def _tick(self, seconds):
        cluster = self._cluster
        # A second target can leave a new replica that no longer counts as being added. Kafka still copies it.
        for partition in cluster.partitions():
            for broker in sorted(cluster.alive.difference(partition.adding, partition.isr)):
                if broker in partition.replicas and partition.leader is not None:
                    cluster.finish_copy(partition, broker)
        cluster.tick(seconds)

    def _pass_round(self):
        self._tick(ROUND_S)
        if self._cluster.now_s == self._interruption_s:
            self._admin.step.is_interrupted = True
            signal.raise_signal(signal.SIGTERM)

    def _disturb(self):
        rng = self._rng
        cluster = self._cluster
        for _ in range(rng.choice([0, 0, 0, 1, 5])):
            self._tick(ROUND_S)
        if dead := {*BROKERS} - cluster.alive:
            if rng.random() < 0.3:
                cluster.start_broker(min(dead))
        elif cluster.moving and rng.random() < 0.35:
            move = cluster.moving[rng.choice(sorted(cluster.moving))]
            copying = sorted({*move.adding} - {*move.isr})
            if len(copying) > 1:  # a new replica may then be the last one in sync
                cluster.finish_copy(move, copying.pop())
            cluster.kill_broker(rng.choice([move.leader, move.leader, *copying]))
            self.counts["dead brokers"] += 1


def _build_cluster(rng):
    cluster = ModelCluster()
    for broker in BROKERS:
        cluster.disks[broker] = [Disk(broker, "/data", 10**8 * MB)]
        cluster.alive.add(broker)
    for topic in "abc":
        partitions = [
            ModelPartition(
                TopicPartition(topic, index),
                tuple(rng.sample(BROKERS, rng.randint(1, 2))),
                size=rng.choice([5, 50, 300]) * MB,
                write_rate=rng.choice([0, WRITE_RATE]),
            )
            for index in range(2)
        ]
        cluster.create_topic(topic, partitions)
    return cluster


def _target(partition, brokers):
    return TargetReplicas(*partition, tuple(brokers), (ANY,) * len(brokers))


def _describe(step, cluster):
    partitions = (
        f"{partition.topic_partition} {partition.replicas}"
        + f" +{partition.adding} -{partition.removing} isr {partition.isr}" * partition.is_moving
        for partition in cluster.partitions()
    )
    plan = {str(tp): brokers for tp, brokers in step.targets.items()}
    configs = {name: [*values.values()] for (_, name), values in cluster.configs.items() if values}
    return f"\n{cluster.now_s} s, alive {cluster.alive}: {'; '.join(partitions)}\nthrottles {configs}\nplan {plan}"
