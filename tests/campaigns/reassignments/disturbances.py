"""What happens during a reassignment: brokers fail, logs shrink and grow, and other operators use Kafka's tool."""

from tests.campaigns.reassignments.cluster import FOLLOWER_RATE, FOLLOWERS, LEADER_RATE, LEADERS, SESSION_S
from tests.campaigns.reassignments.layouts import MB

# The chance of each disturbance in a round.
CHANCES = {"broker": 0.04, "lag": 0.03, "hidden": 0.02, "retention": 0.05, "burst": 0.05, "tool": 0.04}
CRASH_SHARE = 0.7  # the other brokers shut down cleanly, and are fenced at once
CONTROLLER_ELECTION_S = 4
MAX_LAG_S = 25
MAX_HIDDEN_S = 60
TOOL_RATES = (3 * MB, 90 * MB)


class Disturbances:
    """Random disturbances. Each seed enables a subset, so that one kind does not hide the bugs that another exposes."""

    def __init__(self, rng, cluster, rules, counts, *, fences_at_once=False):
        self._rng = rng
        self._cluster = cluster
        self._rules = rules
        self._counts = counts
        self._fences_at_once = fences_at_once
        self._kinds = [kind for kind in CHANCES if rng.random() < 0.6]
        self._recoveries = []  # (time, function) pairs
        self._tool_topic = None

    def strike(self):
        self.recover(self._cluster.now_s)
        for kind in self._kinds:
            if self._rng.random() < CHANCES[kind]:
                getattr(self, f"_{kind}")()

    def recover(self, now_s=float("inf")):
        """End the disturbances whose time is over; by default, all of them."""
        due = [recovery for time_s, recovery in self._recoveries if time_s <= now_s]
        self._recoveries = [(time_s, recovery) for time_s, recovery in self._recoveries if time_s > now_s]
        for recovery in due:
            recovery()

    def _after(self, seconds, recovery):
        self._recoveries.append((self._cluster.now_s + seconds, recovery))

    def _broker(self):
        """Take a broker down, for a restart, a longer outage, or a new disk that has to be refilled."""
        cluster = self._cluster
        if len(cluster.running) < len(cluster.disks):
            return
        broker = self._rng.choice(sorted(cluster.alive))
        has_lost_logs = self._rng.random() < 0.3
        if not self._fences_at_once and self._rng.random() < CRASH_SHARE:
            cluster.crash_broker(broker, SESSION_S + self._rng.choice([0, CONTROLLER_ELECTION_S]))
            self._counts["crashed brokers"] += 1
        else:
            cluster.kill_broker(broker)
        self._after(
            self._rng.choice([5, 20, 120, 400]), lambda: cluster.start_broker(broker, has_lost_logs=has_lost_logs)
        )
        self._counts.update(["dead brokers", *["refilled brokers"] * has_lost_logs])

    def _lag(self):
        """The broker that clients are connected to falls behind the controller."""
        cluster = self._cluster
        if not cluster.stale_metadata:
            cluster.freeze_metadata(min(cluster.running))
            self._after(self._rng.randint(1, MAX_LAG_S), cluster.stale_metadata.clear)
            self._counts["lagging brokers"] += 1

    def _hidden(self):
        disk = self._rng.choice(self._cluster.disks[self._rng.choice(sorted(self._cluster.disks))])
        disk.is_hidden = True
        self._after(self._rng.randint(1, MAX_HIDDEN_S), lambda: setattr(disk, "is_hidden", False))
        self._counts["hidden directories"] += 1

    def _busy_partition(self):
        return self._rng.choice([*self._cluster.moving.values()] or [*self._cluster.partitions()])

    def _retention(self):
        partition = self._busy_partition()
        self._cluster.delete_segments(partition, partition.size // 2)
        self._counts["retentions"] += 1

    def _burst(self):
        self._cluster.write(self._busy_partition(), self._rng.choice([2, 20]) * MB)
        self._counts["bursts"] += 1

    def _tool(self):
        """Imitate Kafka's tool: --execute --throttle for an empty partition, which moves at once; later --verify."""
        cluster = self._cluster
        if self._tool_topic is not None:
            return
        self._tool_topic = topic = self._rng.choice(sorted(cluster.topics))
        rate = str(self._rng.choice(TOOL_RATES))
        for broker in self._rng.sample(sorted(cluster.alive), 2):
            cluster.configs["broker", str(broker)] |= {LEADER_RATE: rate, FOLLOWER_RATE: rate}
        cluster.configs["topic", topic] |= {LEADERS: "999:0", FOLLOWERS: "999:1"}
        self._rules.note_lifted_throttles()
        self._after(self._rng.choice([5, 30]), self._verify)
        self._counts["uses of Kafka's tool"] += 1

    def _verify(self):
        self._cluster.clear_throttles([self._tool_topic])
        self._tool_topic = None
        self._rules.note_lifted_throttles()
