"""The loop of `kcli reassign apply` on simulated brokers with small disks. kcli is killed, and a broker crashes."""

import asyncio
from collections import Counter
from random import Random

import pytest

from kcli.client.model import ConfigChange, ConfigResource, NewTopic
from kcli.client.model.moves import ReassignmentPlan, TargetReplicas
from kcli.errors import Failure
from kcli.reassignments.runs.apply_options import ApplyOptions
from kcli.reassignments.throttles.cluster_throttles import read_throttles
from kcli.reassignments.throttles.throttle_configs import FOLLOWER_RATE, FOLLOWERS
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages import produce
from kcli_protocol.records import batch, build
from tests.sim.doors import BIRTH_MS
from tests.sim.kcli_admin import SimAdmin, without_threads
from tests.sim.loop import SimLoop
from tests.sim.nodes import DATA, SimNodes
from tests.support.running.operator import Operator
from tests.support.servers.nodes import SLOW_FENCING
from tests.support.thorough import seeds

BROKERS, TOPIC, PARTITIONS = (1, 2, 3, 4), "t", 6
PARTITION_BYTES, BATCH_BYTES = 200_000, 20_000
RECORDS = build.build([batch.Record(0, BIRTH_MS, None, bytes(BATCH_BYTES))])
MAX_DISK, THROTTLE = 0.9, 60_000
OPTIONS = ApplyOptions(
    {"batch_size": 3, "abort_on": "none", "broker_timeout_ms": 40_000}, THROTTLE, disk_limit=MAX_DISK
)
CONFIGS = SLOW_FENCING | {"log.segment.delete.delay.ms": "3000", "replica.fetch.max.bytes": "30000"}
MAX_ROUNDS = 300


class Cluster:
    """Four brokers. Each disk has room for one more replica than it has before or after the plan."""

    def __init__(self, loop, rng, before, after):
        self.loop = loop
        self.nodes = loop.run_until_complete(self._start(rng))
        self.admin = SimAdmin(loop, self.nodes)
        assignment = tuple(target.replicas for target in before)
        self.admin.create_topics([NewTopic(TOPIC, assignment=assignment)])
        self.wait(1)
        for target in before:
            loop.run_until_complete(self._fill(target))
        counts = [Counter(broker for target in layout for broker in target.replicas) for layout in (before, after)]
        for broker in BROKERS:
            most = max(count[broker] for count in counts) + 1.5
            self.nodes.nodes[broker].disk.volume(DATA, int(most * PARTITION_BYTES / MAX_DISK))

    async def _start(self, rng):
        nodes = SimNodes(rng, controllers=1, brokers=len(BROKERS), properties=CONFIGS)
        await nodes.up()
        return nodes

    async def _fill(self, target):
        client = self.nodes.client(target.replicas[0])
        client.use_newest(ApiKey.PRODUCE)
        data = produce.TopicProduceData(
            TOPIC, self.topic.topic_id, [produce.PartitionProduceData(target.partition, RECORDS)]
        )
        for _ in range(PARTITION_BYTES // BATCH_BYTES):
            response = await client.call(ApiKey.PRODUCE, produce.ProduceRequest(None, -1, 5000, [data]))
            assert response.responses[0].partition_responses[0].error_code == 0
        client.disconnect()

    @property
    def topic(self):
        """The topic as the controller has it."""
        return self.nodes[0].broker.image.topics[TOPIC]

    def wait(self, seconds):
        """Let time pass, and check the disks ten times a second."""
        for _ in range(10 * seconds):
            self.loop.run_until_complete(asyncio.sleep(0.1))
            for broker in BROKERS:
                capacity, free = self.nodes.nodes[broker].disk.usage(DATA)
                assert capacity - free <= MAX_DISK * capacity, f"the disk of broker {broker} is above the limit"

    def in_loop(self, action, broker):
        async def act():
            action(broker)

        self.loop.run_until_complete(act())

    def throttles(self):
        alive = [broker for broker in BROKERS if self.nodes.nodes[broker].up.is_set()]
        configs, _ = read_throttles(self.admin, alive, [TOPIC])
        return {(key.name, key.config): value for key, value in configs.items() if value is not None}

    def play(self, operator, rounds=MAX_ROUNDS):
        for _ in range(rounds):
            is_finished = operator.step(int(self.loop.time() * 1000))
            self.wait(1)
            if is_finished:
                return
            self._check_throttles()
        assert rounds < MAX_ROUNDS, "\n".join(operator.output)

    def _check_throttles(self):
        throttles = self.throttles()
        for index, partition in self.topic.partitions.items():
            for broker in partition.adding_replicas:
                assert f"0{index}:{broker}" in throttles[TOPIC, FOLLOWERS].split(",")
                assert int(throttles.get((str(broker), FOLLOWER_RATE), THROTTLE)) == THROTTLE


@pytest.fixture
def loop(seed):
    loop = SimLoop(Random(seed))
    with without_threads():
        yield loop
    failures = [*loop.failures]
    loop.bury()
    loop.close()
    assert not failures


@pytest.mark.parametrize("seed", seeds(2, thorough=30))
@pytest.mark.long
def test_reassignment_resumes_and_rolls_back_within_disk_limit_and_throttle(seed, loop, tmp_path):
    rng = Random(seed)
    orders = [rng.sample(BROKERS, 3) for _ in range(PARTITIONS)]
    before = tuple(TargetReplicas(TOPIC, index, tuple(order[:2]), ("any",) * 2) for index, order in enumerate(orders))
    after = tuple(TargetReplicas(TOPIC, index, tuple(order[1:]), ("any",) * 2) for index, order in enumerate(orders))
    cluster = Cluster(loop, rng, before, after)
    cluster.admin.incremental_alter_configs({ConfigResource("broker", "2"): [ConfigChange(FOLLOWER_RATE, "60000")]})
    cluster.wait(1)
    operator = Operator(cluster.admin, tmp_path)

    def replicas():
        return [partition.replicas for _, partition in sorted(cluster.topic.partitions.items())]

    operator.apply(ReassignmentPlan(after), OPTIONS)
    cluster.play(operator, rounds=rng.randint(1, 4))
    operator.kill()
    operator.apply(ReassignmentPlan(after), OPTIONS._replace(throttle=None))
    victim = rng.choice(BROKERS)
    cluster.in_loop(cluster.nodes.crash, victim)
    cluster.play(operator, rounds=15)
    cluster.in_loop(cluster.nodes.launch, victim)
    cluster.wait(3)
    if rng.random() < 0.5:
        operator.kill()
    else:
        cluster.play(operator)
        assert replicas() == [target.replicas for target in after], "\n".join(operator.output)
        cluster.wait(4)
    try:
        operator.roll_back(OPTIONS)
    except Failure as failure:
        if f"{DATA} on broker {victim} would be" not in failure.message:
            raise
        # The restarted broker still has the files of replicas that left it meanwhile, and no response lists them.
        cluster.wait(4)
        operator.roll_back(OPTIONS)
    cluster.play(operator)
    assert (operator.report.data["outcome"], replicas()) == ("done", [target.replicas for target in before])
    assert cluster.throttles() == {("2", FOLLOWER_RATE): "60000"}
    assert [entry.action for entry in operator.entries()] == ["rollback", "apply"]
