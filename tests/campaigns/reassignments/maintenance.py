"""One seed: an operator types a sequence of commands on a disturbed cluster, and cron runs `balance` between them.

The commands go through the real CLI. Whenever one sleeps, the model's time passes, and other commands may run
concurrently.
"""

import json
import math
from collections import Counter
from random import Random

from tests.campaigns.reassignments.admin import ModelAdmin
from tests.campaigns.reassignments.clock import ModelClock
from tests.campaigns.reassignments.disturbances import Disturbances
from tests.campaigns.reassignments.layouts import MB, build_cluster, new_partitions
from tests.campaigns.reassignments.rules import ROUND_S, Rules
from tests.support.fake_admin.world import run

COMMANDS = 5
MAX_DISK = 0.95
THROTTLE = 20 * MB
MAX_COMMAND_S = 3600
# The chance of each event in a round.
CHANCES = {"stop": 0.04, "demote": 0.04, "topic": 0.03}


class Maintenance:
    """One seeded sequence of maintenance commands. `counts` tallies the events; `play` raises AssertionError."""

    def __init__(self, seed, home, *, fences_at_once=False):
        self.rng = rng = Random(seed)
        self.counts = Counter()
        self.cluster = build_cluster(rng, "small", MAX_DISK / 2, has_writes=False)
        self.cluster.has_cordons = rng.random() < 0.5
        self.rules = Rules(self.cluster, MAX_DISK)
        self.disturbances = Disturbances(rng, self.cluster, self.rules, self.counts, fences_at_once=fences_at_once)
        self.drained = set()
        self.demoted = set()
        self._ever_demoted = set()  # a demotion that fails for some partitions is in effect for the others
        self.transcript = []
        self._home = home
        self._admin = ModelAdmin(self.cluster, self._check_request)
        self._running = []  # the command that the operator waits for, and one that runs concurrently
        self._unhealthy = set()  # the brokers that the running command has never seen healthy
        self._was_undisturbed = True  # during the running command
        self._last_errors = []
        self._is_stopped = False
        self._clock = ModelClock(self.cluster, self._pass_round, ROUND_S)

    def play(self):
        with self._clock.installed():
            try:
                for _ in range(COMMANDS):
                    self.rng.choice([self._drain, self._demote, self._end, self._end, self._balance_leaders])()
                    for _ in range(self.rng.choice([0, 2, 20])):
                        self._pass_round()
                    self._run_command("balance", "--throttle", THROTTLE)
            except AssertionError as error:
                error.add_note("\n".join(self.transcript[-40:]))
                raise

    # -- the commands, and what their success promises

    def _drain(self):
        broker = self.rng.choice(sorted(self.cluster.disks))
        data = self._run_command("drain", broker, "--throttle", THROTTLE)
        if data is None:
            self._roll_back()
            return
        left = [partition.topic_partition for partition in self.cluster.partitions() if broker in partition.replicas]
        assert not left or self.cluster.stale_metadata, f"drain has succeeded, and broker {broker} still has {left}"
        self.drained.add(broker)

    def _roll_back(self):
        """Run the rollback command that a failed run suggests. It has no options, but must still be throttled."""
        if words := [line.split() for line in self._last_errors if line.startswith("Roll back with:")]:
            self._run_command(*words[0][words[0].index("reassign") + 1 :])

    def _demote(self):
        broker = self.rng.choice(sorted(self.cluster.disks))
        self._ever_demoted.add(broker)
        if self._run_command("demote", broker) is not None:
            led = [partition.topic_partition for partition in self.cluster.partitions() if partition.leader == broker]
            assert not led or self.cluster.stale_metadata, f"demote has succeeded, and broker {broker} leads {led}"
            self.demoted.add(broker)

    def _end(self):
        ends = [*(("drain", broker) for broker in self.drained), *(("demote", broker) for broker in self.demoted)]
        if not ends:
            return
        command, broker = self.rng.choice(sorted(ends))
        (self.drained if command == "drain" else self.demoted).remove(broker)
        before = {partition.topic_partition: {*partition.replicas} for partition in self.cluster.partitions()}
        was_moving = bool(self.cluster.moving)
        if self._run_command(command, broker, "--end") is not None and command == "demote":
            self._check_leaders({broker})
        if not was_moving:
            moved = [tp for tp, brokers in before.items() if {*self.cluster.partition(tp).replicas} != brokers]
            assert not moved, f"{command} --end has moved {moved}"

    def _balance_leaders(self):
        if self._run_command("balance", "--leaders-only") is not None:
            self._check_leaders(self.cluster.disks.keys() - self._ever_demoted)

    def _check_leaders(self, brokers):
        """Check that preferred replicas on `brokers` lead, unless a disturbance may have moved a leader meanwhile."""
        if self._was_undisturbed:
            partitions = [
                partition
                for partition in self.cluster.partitions()
                if partition.replicas[0] in brokers and not partition.is_moving
            ]
            wrong = [partition.topic_partition for partition in partitions if partition.leader != partition.replicas[0]]
            assert not wrong, f"the command has succeeded, and the preferred replica does not lead {wrong}"

    def _run_command(self, *words):
        """Run a command, and return its data if it has succeeded."""
        line = ["reassign", *map(str, words), "--yes", "--output", "json"]
        line += [] if words[0] == "stop" else ["--interval", str(1000 * ROUND_S)]
        if not self._running:
            self._is_stopped = False
            self._clock.deadline_s = self._clock.now_s() + MAX_COMMAND_S
            self._unhealthy = self._unhealthy_brokers()
            self._was_undisturbed = not (self._unhealthy or self.cluster.stale_metadata)
        self.transcript.append(f"{self.cluster.now_s} s: kcli {' '.join(line)}")
        self._running.append(words)
        output, errors, code = run(line, self._admin, self._home)
        self._running.pop()
        self._last_errors = errors.splitlines()
        self.transcript += [*(f"  {text}" for text in self._last_errors if not text.startswith("[")), f"  exit {code}"]
        self.counts[f"{words[0]} with exit code {code}"] += 1
        return None if code else json.loads(output)

    # -- what must hold at every request

    def _unhealthy_brokers(self):
        cluster = self.cluster
        hiding = {disk.broker for disks in cluster.disks.values() for disk in disks if disk.is_hidden and disk.used}
        refilling = {broker for tp, broker in cluster.refilling if broker not in cluster.partition(tp).isr}
        return (cluster.disks.keys() - cluster.running) | hiding | refilling

    def _check_request(self, name, arguments, is_done):
        command = self._running[-1]
        # Kafka has no conditional reassignment: an order planned from stale replicas may bring one of them back.
        may_copy_unawares = command[0] == "demote" and self.cluster.stale_metadata
        if is_done and name == "alter_partition_reassignments" and command[0] != "stop" and not may_copy_unawares:
            for tp in arguments[0].keys() & self.cluster.moving.keys():
                self._check_throttle(self.cluster.moving[tp])
        elif not is_done and name == "alter_partition_reassignments":
            for tp, target in arguments[0].items():
                self._check_reassignment(command, self.cluster.partition(tp), target)
        elif not is_done and name == "elect_leaders" and command[0] == "demote" and not self.cluster.stale_metadata:
            leaders = {self.cluster.partition(tp).replicas[0] for tp in arguments[1]}
            assert leaders.isdisjoint(self.cluster.crashed), "demote elects a broker that has crashed"
        elif not is_done and name == "elect_leaders" and command[0] == "balance":
            for partition in map(self.cluster.partition, arguments[1]):
                is_needless = (
                    not self._ever_demoted.issuperset(partition.isr) and partition.leader != partition.replicas[0]
                )
                assert not (is_needless and partition.replicas[0] in self.demoted), (
                    f"balance elects a demoted broker for {partition.topic_partition}"
                )

    def _check_reassignment(self, command, partition, target):
        self.rules.check_remaining_isr(partition, target)
        if target is None:
            if command[0] not in ("stop", "rollback") and partition.is_moving:
                self.rules.check_cancellation(partition)
            return
        assert not self._is_stopped or command[0] == "stop", f"{partition.topic_partition} begins to move after stop"
        receivers = {*target} - {*partition.replicas}
        if command[0] != "rollback":
            assert receivers.isdisjoint(self.drained), (
                f"{command[0]} moves {partition.topic_partition} to a drained broker"
            )
        if command[0] == "balance" and not self.cluster.stale_metadata:
            assert receivers.isdisjoint(self._unhealthy), (
                f"balance moves {partition.topic_partition} to an unhealthy broker"
            )

    def _check_throttle(self, partition):
        for broker in self.cluster.alive.intersection(partition.adding):
            rate = self.cluster.throttle(partition, broker, "follower")
            assert (rate or math.inf) <= THROTTLE, (
                f"{partition.topic_partition} begins to move with a throttle of {rate}"
            )

    # -- time

    def _pass_round(self):
        self.rules.check_disks(self.cluster.tick(ROUND_S))
        self.counts["rounds"] += 1
        self.disturbances.strike()
        self._unhealthy &= self._unhealthy_brokers()
        self._was_undisturbed &= not (self._unhealthy_brokers() or self.cluster.stale_metadata)
        if self.rng.random() < CHANCES["topic"]:
            self._create_topic()
        if len(self._running) == 1 and self.cluster.moving:
            self._run_concurrent_command()

    def _create_topic(self):
        """Create a random topic, which Kafka places on any brokers without a cordon."""
        name = f"topic{len(self.cluster.topics)}"
        [partition] = new_partitions(self.rng, self.cluster, name, 1, has_writes=False)
        partition.size = 0
        if all(broker in self.cluster.alive and self.cluster.open_disks(broker) for broker in partition.replicas):
            self.cluster.create_topic(name, [partition])
            self.counts["new topics"] += 1

    def _run_concurrent_command(self):
        if self.rng.random() < CHANCES["stop"]:
            self._is_stopped = self._run_command("stop") is not None
        elif self.rng.random() < CHANCES["demote"] and not self._is_stopped:
            self._demote()
