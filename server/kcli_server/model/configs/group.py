"""The configs of groups, and of subscriptions to client metrics. Both can only be set dynamically.

Source: KIP-848, KIP-932, KIP-1071, KIP-1142, KIP-1191 (groups), KIP-714 (client metrics).
"""

import re
from collections.abc import Collection, Mapping

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.model.configs.declare import INTERNAL, LOW, NO_RULE, boolean, integer, long, text, words
from kcli_server.model.configs.definition import ConfigDefinition, Table, Value, parse, read, table
from kcli_server.model.configs.validators import AT_LEAST_0, AT_LEAST_1, DurationOr, EachOf, OneOf, Range

DEAD_LETTERS = "errors.deadletterqueue.topic.name"
STREAMS_ASSIGNOR = "streams.assignor.name"
STREAMS_TAGS = "streams.rack.aware.assignment.tags"

GROUP: Table = table(
    (
        integer("consumer.assignment.interval.ms", 1000, AT_LEAST_0,
                "The minimum time between two assignments of a consumer group.",
                like="group.consumer.assignment.interval.ms"),
        boolean("consumer.assignor.offload.enable", True, NO_RULE,
                "Whether assignments of consumer groups are computed in the background.",
                INTERNAL, like="group.consumer.assignor.offload.enable"),
        integer("consumer.heartbeat.interval.ms", 5000, AT_LEAST_1,
                "How often members of a consumer group send heartbeats.", like="group.consumer.heartbeat.interval.ms"),
        integer("consumer.session.timeout.ms", 45_000, AT_LEAST_1,
                "A member of a consumer group is removed after this time without a heartbeat.",
                like="group.consumer.session.timeout.ms"),
        boolean("errors.deadletterqueue.copy.record.enable", False, NO_RULE,
                "Whether DLQ records include the original key and value."),
        text(DEAD_LETTERS, "", NO_RULE,
             "The dead-letter queue (DLQ) topic of a share group; empty: none."),
        integer("share.assignment.interval.ms", 1000, AT_LEAST_0,
             "The minimum time between two assignments of a share group.", like="group.share.assignment.interval.ms"),
        boolean("share.assignor.offload.enable", True, NO_RULE,
             "Whether assignments of share groups are computed in the background.",
             INTERNAL, like="group.share.assignor.offload.enable"),
        text("share.auto.offset.reset", "latest", DurationOr("latest", "earliest"),
             "Where a share group starts to read a partition."),
        integer("share.delivery.count.limit", 5, Range(2),
             "How often a record is delivered to members of a share group before it is archived.",
             like="group.share.delivery.count.limit"),
        integer("share.heartbeat.interval.ms", 5000, AT_LEAST_1,
                "How often members of a share group send heartbeats.", like="group.share.heartbeat.interval.ms"),
        text("share.isolation.level", "read_uncommitted", OneOf("read_committed", "read_uncommitted"),
             "Whether a share group reads records of open and aborted transactions."),
        integer("share.partition.max.record.locks", 2000, Range(100),
                "The maximum number of records of a partition that members can hold at a time.",
                like="group.share.partition.max.record.locks"),
        integer("share.record.lock.duration.ms", 30_000, Range(1000),
             "How long a member may process a record before others can get it.",
             like="group.share.record.lock.duration.ms"),
        boolean("share.renew.acknowledge.enable", True, NO_RULE,
                "Whether a member may extend the lock of a record."),
        integer("share.session.timeout.ms", 45_000, AT_LEAST_1,
             "A member of a share group is removed after this time without a heartbeat.",
             like="group.share.session.timeout.ms"),
        long("streams.acceptable.recovery.lag", 10_000, AT_LEAST_0,
             "The lag up to which a client counts as caught up, and can get an active task.",
             INTERNAL, like="group.streams.acceptable.recovery.lag"),
        integer("streams.assignment.interval.ms", 1000, AT_LEAST_0,
                "The minimum time between two assignments of a streams group.",
                like="group.streams.assignment.interval.ms"),
        text(STREAMS_ASSIGNOR, None, NO_RULE,
             "The assignor of a streams group, one of those in group.streams.assignors.",
             like="group.streams.assignors"),
        boolean("streams.assignor.offload.enable", True, NO_RULE,
                "Whether assignments of streams groups are computed in the background.",
                INTERNAL, like="group.streams.assignor.offload.enable"),
        integer("streams.heartbeat.interval.ms", 5000, AT_LEAST_1,
                "How often members of a streams group send heartbeats.", like="group.streams.heartbeat.interval.ms"),
        integer("streams.initial.rebalance.delay.ms", 3000, AT_LEAST_0,
                "How long a new streams group waits for more members before its first rebalance.",
                like="group.streams.initial.rebalance.delay.ms"),
        integer("streams.num.standby.replicas", 0, AT_LEAST_0,
             "The number of standby replicas of each task of a streams group.",
             like="group.streams.num.standby.replicas"),
        integer("streams.num.warmup.replicas", 2, AT_LEAST_0,
             "The maximum number of warm-up replicas of a streams group.",
             INTERNAL, like="group.streams.num.warmup.replicas"),
        words(STREAMS_TAGS, (), EachOf(),
              "The client tags that members should set. The sticky assignor does not use them.",
              LOW, like="group.streams.rack.aware.assignment.tags"),
        integer("streams.session.timeout.ms", 45_000, AT_LEAST_1,
                "A member of a streams group is removed after this time without a heartbeat.",
                like="group.streams.session.timeout.ms"),
        integer("streams.task.offset.interval.ms", 60_000, AT_LEAST_1,
             "How often members of a streams group send the offsets of their tasks.",
             INTERNAL, like="group.streams.task.offset.interval.ms"),
    )
)  # fmt: skip

CLIENT_METRICS: Table = table(
    (
        integer("interval.ms", 300_000, NO_RULE, "How often a client sends its metrics."),
        words("match", (), EachOf(), "The clients that this applies to: pairs of a property and a regular expression."),
        words("metrics", (), EachOf(), "Prefixes of the metrics to send; *: all metrics, empty: none."),
    )
)

MIN_INTERVAL_MS = 100
MAX_INTERVAL_MS = 3_600_000
MATCHES = (
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
)
# Group configs with bounds in the broker configs, such as group.consumer.min.session.timeout.ms.
_BOUNDED = re.compile(r"(consumer|share|streams)\.(.*)")
_PAIRS = ("consumer", "share", "streams")


def check_group(
    values: Mapping[str, str], bounds: Mapping[str, int], streams_assignors: Collection[str] = ("sticky",)
) -> None:
    """Check the configs of a group. Raises Rejected(INVALID_CONFIG).

    values             all configs of the group after the change
    bounds             the broker configs group.*.min.* and group.*.max.*
    streams_assignors  the broker config group.streams.assignors
    """
    for name in values:
        if name not in GROUP:
            raise Rejected(ErrorCode.INVALID_CONFIG, f"Unknown group config name: {name}")
    tags = read(GROUP[STREAMS_TAGS], values.get(STREAMS_TAGS, ""))
    if isinstance(tags, tuple) and len(set(tags)) < len(tags):
        raise Rejected(ErrorCode.INVALID_CONFIG, f"{STREAMS_TAGS} must not contain duplicate tag keys.")
    parsed = {name: parse(GROUP[name], value) for name, value in values.items()}
    for name, value in parsed.items():
        _check_bounds(name, value, bounds)
    assignor = parsed.get(STREAMS_ASSIGNOR)
    if assignor is not None and assignor not in streams_assignors:
        raise Rejected(
            ErrorCode.INVALID_CONFIG,
            f"{STREAMS_ASSIGNOR} '{assignor}' is not a registered task assignor. "
            f"Registered assignors are: [{', '.join(streams_assignors)}].",
        )
    for kind in _PAIRS:
        session = f"{kind}.session.timeout.ms"
        heartbeat = f"{kind}.heartbeat.interval.ms"
        if _number(parsed, GROUP[session]) <= _number(parsed, GROUP[heartbeat]):
            raise Rejected(ErrorCode.INVALID_CONFIG, f"{session} must be greater than {heartbeat}")
    if str(parsed.get(DEAD_LETTERS, "")).startswith("__"):
        raise Rejected(ErrorCode.INVALID_CONFIG, f"{DEAD_LETTERS}: DLQ topic name must not start with '__'")


def within_bounds(values: Mapping[str, str], bounds: Mapping[str, int]) -> Mapping[str, str]:
    """Clamp a group's configs to the broker's current bounds, which may be narrower than when the configs were set."""
    effective = dict(values)
    for name in values:
        match = _BOUNDED.fullmatch(name)
        if match is None:
            continue
        kind = match[1]
        rest = match[2].removeprefix("num.")
        minimum = bounds.get(f"group.{kind}.min.{rest}")
        maximum = bounds.get(f"group.{kind}.max.{rest}")
        if minimum is not None:
            effective[name] = str(max(int(effective[name]), minimum))
        if maximum is not None:
            effective[name] = str(min(int(effective[name]), maximum))
    return effective


def _check_bounds(name: str, value: Value, bounds: Mapping[str, int]) -> None:
    match = _BOUNDED.fullmatch(name)
    if match is None or not isinstance(value, int):
        return
    kind = match[1]
    rest = match[2].removeprefix("num.")
    minimum = bounds.get(f"group.{kind}.min.{rest}")
    maximum = bounds.get(f"group.{kind}.max.{rest}")
    if (minimum is None or minimum <= value) and (maximum is None or value <= maximum):
        return
    if minimum is None:
        raise Rejected(ErrorCode.INVALID_CONFIG, f"{name} must be less than or equal to {maximum}")
    if maximum is None:
        raise Rejected(ErrorCode.INVALID_CONFIG, f"{name} must be greater than or equal to {minimum}")
    raise Rejected(ErrorCode.INVALID_CONFIG, f"{name} must be in the range {minimum} to {maximum} inclusive.")


def _number(values: Mapping[str, Value], config: ConfigDefinition) -> int:
    value = values.get(config.name, config.default)
    assert isinstance(value, int)
    return value


def check_client_metrics(values: Mapping[str, str]) -> None:
    """Validate the configs of a client metrics subscription (KIP-714).

    Raises Rejected(INVALID_REQUEST or INVALID_CONFIG).
    """
    for name, value in values.items():
        if name not in CLIENT_METRICS:
            raise Rejected(ErrorCode.INVALID_REQUEST, f"Unknown client metrics configuration: {name}")
        parsed = parse(CLIENT_METRICS[name], value)
        if isinstance(parsed, int) and not MIN_INTERVAL_MS <= parsed <= MAX_INTERVAL_MS:
            raise Rejected(
                ErrorCode.INVALID_REQUEST,
                f"Invalid value {parsed} for {name}, interval must be between 100 and 3600000 (1 hour)",
            )
        for pattern in parsed if name == "match" and isinstance(parsed, tuple) else ():
            _check_match(pattern)


def _check_match(pattern: str) -> None:
    key, equals, expression = (part.strip() for part in pattern.partition("="))
    legal = bool(equals) and key in MATCHES
    try:
        re.compile(expression)
    except re.error:
        legal = False
    if not legal:
        raise Rejected(ErrorCode.INVALID_CONFIG, f"Illegal client matching pattern: {pattern}")
