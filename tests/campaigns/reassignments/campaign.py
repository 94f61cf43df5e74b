"""One seed: operators apply plans and roll them back, while requests fail and the cluster is disturbed.

In the end the faults stop, and each operator repeats their command. Then the cluster must match the plans, apart from
moves for which there is no disk space, and must have the throttles that it had at the start.
"""

from collections import Counter
from random import Random

from kcli.client.model import TopicPartition
from kcli.errors import BrokerError, Failure, Unreachable
from kcli.reassignments.runs.apply_options import ApplyOptions
from kcli.reassignments.runs.decisions.next_batch import NEVER, UNDER_REPLICATED
from kcli.reassignments.runs.observer import SURVEYED_PARTITIONS_PER_ROUND
from kcli.reassignments.runs.stopping import Stop
from kcli_protocol.errors import ErrorCode
from tests.campaigns.reassignments.admin import ModelAdmin
from tests.campaigns.reassignments.cluster import CORDONS, DELETE_DELAY_S, MIN_ISR
from tests.campaigns.reassignments.disturbances import TOOL_RATES, Disturbances
from tests.campaigns.reassignments.layouts import MB, build_cluster, build_plan, new_partitions
from tests.campaigns.reassignments.rules import ROUND_S, Rules
from tests.support.running.operator import Operator

MAX_ROUNDS = 600  # of a run without faults
MAX_REPETITIONS = 3
# The chance of each fault in a round.
TROUBLES = {"topic": 0.03, "request": 0.1, "kill": 0.04, "interrupt": 0.04, "stop": 0.01}
ROOM_CHANGES = ("dead brokers", "deleted topics", "bursts", "hidden directories")
NO_ROOM = ("Not enough disk space", "The reassignment was cancelled:", "The plan has no safe order")


class Killed(BaseException):
    """Simulates kill -9 of kcli at a request."""


class Actor(Operator):
    """An operator with one plan, who may change their mind and roll it back."""

    def __init__(self, campaign, home, plan):
        super().__init__(ModelAdmin(campaign.cluster, self._interfere), home)
        rng, cluster = campaign.rng, campaign.cluster
        self._campaign = campaign
        self.targets = {target.topic_partition: target.replicas for target in plan.targets}
        self.original = {partition: cluster.partition(partition).replicas for partition in self.targets}
        self.topic_ids = {topic: cluster.topic_ids[topic] for topic, _ in self.targets}
        self.plan = plan._replace(topic_ids=self.topic_ids)
        batch_size = rng.choice([2, 10, 50] if len(self.targets) < 100 else [50, 200])
        limits = {"batch_size": batch_size} | rng.choice([{}, {}, {"abort_on": NEVER}, {"abort_on": UNDER_REPLICATED}])
        limits |= rng.choice([{}, {"broker_timeout_ms": 60_000}])
        self.aborts = limits.get("abort_on") == UNDER_REPLICATED
        throttle = rng.choice([None, 10 * MB, 20 * MB, 40 * MB])
        self.options = ApplyOptions(limits, throttle, disk_limit=campaign.max_disk)
        self.may_change_throttles = throttle is not None
        self.is_rolling_back = False
        self.rejection = None
        self.rows_before_starts = 0  # the replicas of brokers with several disks, each time that copies to them start
        self.trouble = None  # the number of requests until a fault, and the exception to raise

    @property
    def cancels_by_itself(self):
        return not (self.is_rolling_back or isinstance(self.job, Stop))

    def play_round(self):
        had_trouble = self.trouble is not None
        cluster = self._campaign.cluster
        self.step(1000 * cluster.now_s)
        starts = self.run.decision.actions.start if self.run else ()
        for broker in {broker for start in starts for broker in start.copy.receivers}:
            if len(cluster.disks[broker]) > 1:
                self.rows_before_starts += len(cluster.hosted[broker])
        if self.run and self.options.throttle and not had_trouble:
            self._campaign.rules.after_round(copy.topic_partition for copy in self.run.decision.moving)

    def _interfere(self, name, arguments, is_done):
        if not is_done:
            self._campaign.rules.before_request(self, name, arguments)
        else:
            self._campaign.rules.check_throttles()
        if self.trouble:
            countdown, exception = self.trouble
            self.trouble = (countdown - 1, exception) if countdown else None
            if not countdown:
                raise exception

    def type_command(self):
        cluster = self._campaign.cluster
        rates = {tp: partition.write_rate for tp in self.targets if (partition := cluster.partition(tp))}
        self.rejection = None
        try:
            if self.is_rolling_back:
                self.roll_back(self.options, rates)
            else:
                self.apply(self.plan, self.options, write_rates=rates)
        except Failure as failure:
            self.output.append(failure.message)
            self.rejection = failure.message

    def existing_partitions(self):
        cluster = self._campaign.cluster
        return [
            partition
            for partition in self.targets
            if partition[0] in cluster.topics and cluster.topic_ids[partition[0]] == self.topic_ids[partition[0]]
        ]


class Campaign:
    """One seeded campaign of reassignments under faults. `counts` tallies the events; `play` raises AssertionError."""

    def __init__(self, seed, size, home, *, fences_at_once=False):
        self.rng = rng = Random(seed)
        self.counts = Counter()
        self.max_disk = rng.choice([0.8, 0.95])
        self.has_writes = rng.random() < 0.5
        self.cluster = build_cluster(rng, size, self.max_disk, has_writes=self.has_writes)
        self.rules = Rules(self.cluster, self.max_disk)
        self.disturbances = Disturbances(rng, self.cluster, self.rules, self.counts, fences_at_once=fences_at_once)
        self.standing = self._configs()
        partitions = [*self.cluster.partitions()]
        rng.shuffle(partitions)
        shares = rng.choice([1, 2, 2])
        drained = rng.choice(sorted(self.cluster.disks)) if shares == 1 and rng.random() < 0.5 else None
        plans = [build_plan(rng, self.cluster, partitions[n::shares], self.max_disk, drained) for n in range(shares)]
        self.actors = [Actor(self, home / str(number), plan) for number, plan in enumerate(plans) if plan.targets]
        self.counts.update(brokers=len(self.cluster.disks), partitions=len(partitions))

    def _configs(self):
        configs = self.cluster.configs
        return {(*resource, name): value for resource in configs for name, value in configs[resource].items()}

    def play(self):
        try:
            for _ in range(self.rng.choice([0, 10, 40, 100])):
                self._make_trouble()
                self._round()
            self.disturbances.recover()
            self._finish()
            for actor in self.actors:
                self._judge(actor)
                actor.is_rolling_back = bool(actor.entries()) and (actor.is_rolling_back or self.rng.random() < 0.5)
            self._finish()
            for actor in self.actors:
                self._judge(actor)
            self._judge_configs()
        except AssertionError as error:
            for number, actor in enumerate(self.actors):
                error.add_note("\n".join([f"operator {number}, with {actor.options}:", *actor.output[-15:]]))
            raise

    def _round(self):
        for actor in self.rng.sample(self.actors, len(self.actors)):
            self._unless_killed(actor, actor.play_round)
        self.rules.check_disks(self.cluster.tick(ROUND_S))
        self.rules.check_throttles()
        self.counts["rounds"] += 1

    def _unless_killed(self, actor, action):
        try:
            action()
        except Killed:
            actor.kill()
            self.counts["kills"] += 1

    # -- fault injection

    def _make_trouble(self):
        rng = self.rng
        self.disturbances.strike()
        # A reassignment has no topic id, so a client of a stale broker may move a topic that was just replaced.
        if rng.random() < TROUBLES["topic"] and len(self.cluster.topics) > 1 and not self.cluster.stale_metadata:
            self._delete_or_replace_topic()
        for actor in self.actors:
            requests = rng.randrange(2 * (len(self.cluster.disks) + 10))
            if rng.random() < TROUBLES["request"]:
                actor.trouble = (
                    requests,
                    rng.choice([Unreachable("No answer"), BrokerError(ErrorCode.REQUEST_TIMED_OUT)]),
                )
                self.counts["failed requests"] += 1
            elif rng.random() < TROUBLES["kill"]:
                actor.trouble = (requests, Killed())
            self._unless_killed(actor, lambda actor=actor: self._act(actor))

    def _act(self, actor):
        if actor.run is None and self.rng.random() < 0.3:
            if self.rng.random() < 0.1 and actor.entries():
                actor.is_rolling_back = True
            actor.type_command()
        elif actor.run is not None and self.rng.random() < TROUBLES["interrupt"]:
            actor.interrupt()
            self.counts["interruptions"] += 1
        elif len(self.actors) == 1 and self.rng.random() < TROUBLES["stop"]:
            actor.kill()
            actor.trouble = None
            actor.stop()
            while not actor.step(1000 * self.cluster.now_s):
                self.rules.check_disks(self.cluster.tick(1))
            self.counts["stops"] += 1

    def _delete_or_replace_topic(self):
        topic = self.rng.choice(sorted(self.cluster.topics))
        count = len(self.cluster.topics[topic])
        self.cluster.delete_topic(topic)
        self.standing = {key: value for key, value in self.standing.items() if key[:2] != ("topic", topic)}
        self.counts["deleted topics"] += 1
        if self.rng.random() < 0.5:
            partitions = new_partitions(self.rng, self.cluster, topic, count, has_writes=False)
            for partition in partitions:
                partition.size = 0
            self.cluster.create_topic(topic, partitions)

    # -- the end

    def _finish(self):
        """Let the runs finish without faults, and repeat the runs that have not reached their goal."""
        for actor in self.actors:
            actor.trouble = None
        self._run_to_end()
        for attempt in range(MAX_REPETITIONS):
            for actor in self.actors:
                if not attempt or actor.report is None or actor.report.data["outcome"] != "done":
                    actor.type_command()
            self._run_to_end()

    def _run_to_end(self):
        running = [actor for actor in self.actors if actor.run]
        rows_before = [actor.admin.rows_read - actor.rows_before_starts for actor in running]
        rounds = 0
        while any(actor.run for actor in self.actors):
            assert rounds < MAX_ROUNDS, "a run does not end"
            rounds += 1
            self._round()
        for actor, before in zip(running, rows_before, strict=True):
            self._check_cost(actor, actor.admin.rows_read - actor.rows_before_starts - before, rounds)
        self.rules.check_disks(self.cluster.tick(DELETE_DELAY_S))

    def _check_cost(self, actor, rows, rounds):
        """Check that a round reads only the plan's topics, the moving replicas, and a share of the other partitions."""
        topics = sum(len(self.cluster.topics.get(topic, ())) for topic in actor.topic_ids)
        replicas = 4 * sum(len(operator.targets) for operator in self.actors)
        survey = 2 * max(SURVEYED_PARTITIONS_PER_ROUND, len(actor.targets))
        once = 6 * self.counts["partitions"]
        assert rows <= once + rounds * (topics + replicas + survey), f"{rounds} rounds have read {rows} rows"

    def _judge(self, actor):
        partitions = actor.existing_partitions()
        if actor.rejection and partitions:
            assert actor.rejection.startswith(NO_ROOM), actor.rejection
            self.counts["rejected plans"] += 1
        if actor.rejection:
            return
        goal = actor.original if actor.is_rolling_back else actor.targets
        reasons = {
            TopicPartition(failure["topic"], failure["partition"]): failure["message"]
            for failure in actor.report.data["failed"]
        }
        assert all(reason.startswith(NO_ROOM) for reason in reasons.values()), reasons
        assert not reasons or self._may_lack_room(actor), f"a safe order was accepted, and not completed: {reasons}"
        for tp in partitions:
            partition = self.cluster.partition(tp)
            assert tp in reasons or partition.replicas == goal[tp], f"{tp} is at {partition.replicas}, not {goal[tp]}"
        if not actor.is_rolling_back:
            for (*tp, broker), path in actor.plan.directories.items():
                if tuple(tp) in {*partitions} - reasons.keys():
                    assert self.cluster.partition(tp).logs[broker].disk.path == path, f"{tp} is not in {path}"
        self.counts["moves without room"] += len(reasons)
        self.counts["rolled back" if actor.is_rolling_back else "moved"] += len(partitions) - len(reasons)

    def _may_lack_room(self, actor):
        """Return whether anything but the plan's own moves, in their order, may have used up disk space."""
        is_disturbed = any(self.counts[kind] for kind in ROOM_CHANGES)
        return self.has_writes or len(self.actors) > 1 or is_disturbed or actor.is_rolling_back

    def _judge_configs(self):
        for actor in self.actors:
            actor.may_change_throttles = True
            actor.clear_leftovers()
        configs = self._configs()
        for actor in self.actors:
            if actor.plan.cordons and not (actor.is_rolling_back and not actor.rejection):
                configs = {key: value for key, value in configs.items() if key[2] != CORDONS}
        if self.counts["uses of Kafka's tool"]:
            # Kafka's tool deletes preexisting throttles, and a run restores the tool's rate as it would any other.
            tool_values = {*map(str, TOOL_RATES), "999:0", "999:1"}
            configs = {key: value for key, value in configs.items() if value not in tool_values}
            self.standing = {key: value for key, value in self.standing.items() if key in configs or key[2] == MIN_ISR}
        assert configs == self.standing, (
            f"these configs have changed: {sorted(configs.items() ^ self.standing.items())}"
        )
