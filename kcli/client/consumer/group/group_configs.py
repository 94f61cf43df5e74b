"""The configs of group members: Kafka's names and defaults, checked when they are read."""

from collections.abc import Mapping
from typing import NamedTuple, Self

from kcli.client.pipeline.client_configs import LONG, TypedConfigs, offset_reset
from kcli.errors import Failure, hide_provided_values

CLASSIC = "classic"
CONSUMER = "consumer"  # KIP-848
PACKAGE = "org.apache.kafka.clients.consumer."
# The protocol name of each Java assignor class.
ASSIGNORS = {
    "RangeAssignor": "range",
    "RoundRobinAssignor": "roundrobin",
    "StickyAssignor": "sticky",
    "CooperativeStickyAssignor": "cooperative-sticky",
}
DEFAULT_ASSIGNORS = ("range", "cooperative-sticky")  # so that a member can join groups that support only one of them
# Configs that only exist for one of the protocols.
CLASSIC_ONLY = ("heartbeat.interval.ms", "session.timeout.ms", "partition.assignment.strategy")
CONSUMER_ONLY = ("group.remote.assignor",)


class GroupConfig(NamedTuple):
    """The configs of a group member."""

    group: str
    instance: str | None = None
    session_ms: int = 45_000
    heartbeat_ms: int = 3_000
    poll_ms: int = 300_000  # max.poll.interval.ms; also the time that a rebalance waits for the member
    poll_records: int = 500
    auto_commit: bool = True
    commit_ms: int = 5_000
    reset: str = "latest"
    stable: bool = False  # whether to wait for offsets of open transactions, even without auto_commit
    backoff_ms: int = 100
    protocol: str = CLASSIC
    assignors: tuple[str, ...] = DEFAULT_ASSIGNORS  # supported as the leader, preferred one first
    remote_assignor: str | None = None  # None: the coordinator's default
    rack: str | None = None  # client.rack, for the assignor (KIP-881)

    @classmethod
    def of(cls, texts: Mapping[str, str], group: str) -> Self:
        """Read the configs of a group member. Raises Failure for an invalid or unsupported config."""
        properties = TypedConfigs(texts)
        defaults = cls(group)
        protocol = texts.get("group.protocol", CLASSIC).strip().lower()
        if protocol not in (CLASSIC, CONSUMER):
            value = hide_provided_values(texts["group.protocol"])
            raise Failure(
                f"Invalid value {value} for configuration group.protocol: String must be one of "
                "(case insensitive): CONSUMER, CLASSIC"
            )
        for name in CLASSIC_ONLY if protocol == CONSUMER else CONSUMER_ONLY:
            if name in texts:
                raise Failure(f"{name} cannot be set when group.protocol={protocol.upper()}")
        if texts.get("group.instance.id") == "":
            raise Failure("Invalid value  for configuration group.instance.id: String must be non-empty")
        session_ms = properties.number("session.timeout.ms", defaults.session_ms)
        heartbeat_ms = properties.number("heartbeat.interval.ms", defaults.heartbeat_ms)
        if heartbeat_ms >= session_ms:
            raise Failure("Heartbeat must be set lower than the session timeout")
        return cls(
            group=group,
            instance=texts.get("group.instance.id"),
            session_ms=session_ms,
            heartbeat_ms=heartbeat_ms,
            poll_ms=properties.number("max.poll.interval.ms", defaults.poll_ms, 1),
            poll_records=properties.number("max.poll.records", defaults.poll_records, 1),
            auto_commit=properties.flag("enable.auto.commit", defaults.auto_commit),
            commit_ms=properties.number("auto.commit.interval.ms", defaults.commit_ms),
            reset=offset_reset(properties),
            stable=texts.get("isolation.level") == "read_committed",
            backoff_ms=properties.number("retry.backoff.ms", defaults.backoff_ms, bits=LONG),
            protocol=protocol,
            assignors=_assignors(texts.get("partition.assignment.strategy")),
            remote_assignor=texts.get("group.remote.assignor"),
            rack=texts.get("client.rack", "").strip() or None,
        )


def _assignors(classes: str | None) -> tuple[str, ...]:
    """The supported assignors among these Java classes. Raises Failure if there is none."""
    if classes is None:
        return DEFAULT_ASSIGNORS
    names = [name.strip().removeprefix(PACKAGE) for name in classes.split(",")]
    assignors = tuple(ASSIGNORS[name] for name in names if name in ASSIGNORS)
    if not assignors:
        advice = f"Supported assignors: {', '.join(ASSIGNORS)}."
        raise Failure(f"partition.assignment.strategy={hide_provided_values(classes)} is not supported", advice)
    return assignors
