"""The configs of producers and consumers: Kafka's names and defaults, checked when they are read.

Configs with an effect that this client does not support are rejected by name, never ignored.
"""

from collections.abc import Mapping
from typing import NamedTuple, Self

from kcli.client.connection.properties import advice_on_value
from kcli.errors import Failure, hide_provided_values
from kcli_protocol.records.batch import CODECS, GZIP, LZ4, ZSTD

# The bits of Java's integers, without the sign.
SHORT = 15
INT = 31
LONG = 63

TYPE_NAMES = {SHORT: "SHORT", INT: "INT", LONG: "LONG"}
MAX_IDEMPOTENT_IN_FLIGHT = 5  # a broker remembers this number of batches of a producer
LEVELS = {  # codec: name of the config, lowest and highest value
    GZIP: ("compression.gzip.level", -1, 9),
    LZ4: ("compression.lz4.level", 1, 17),
    ZSTD: ("compression.zstd.level", -131_072, 22),
}
# If the user sets one of these, a producer does not adapt to its link.
PRODUCER_TIMEOUTS = frozenset({"request.timeout.ms", "delivery.timeout.ms"})
RECOVERY = "metadata.recovery.strategy"
RECOVERIES = ("none", "rebootstrap")
ROUND_ROBIN = "org.apache.kafka.clients.producer.RoundRobinPartitioner"
ROUND_ROBIN_ADVICE = f"For round robin, set partitioner.class={ROUND_ROBIN} instead."
# The values of librdkafka's config `partitioner`. The first maps keys to partitions as Java's producer does.
JAVA_PARTITIONER = "murmur2_random"
PARTITIONERS = (JAVA_PARTITIONER, "murmur2", "consistent_random", "consistent", "fnv1a_random", "fnv1a", "random")
# config name: (the values that are accepted, the unsupported feature that any other value needs)
UNSUPPORTED = {
    "client.dns.lookup": (("use_all_dns_ips",), "canonical host names"),
    "interceptor.classes": ((), "interceptors"),
    "partitioner.availability.timeout.ms": (("0",), "a partitioner that avoids slow brokers"),
    "partitioner.class": ((ROUND_ROBIN,), "other partitioners"),
    "security.providers": ((), "Java's security providers"),
}


class TypedConfigs:
    """Parses typed config values from strings. The error messages are Kafka's."""

    def __init__(self, texts: Mapping[str, str]) -> None:
        self.texts = texts

    def has(self, name: str) -> bool:
        return name in self.texts

    def number(self, name: str, default: int, low: int = 0, bits: int = INT, high: int | None = None) -> int:
        text = self.texts.get(name)
        if text is None:
            return default
        try:
            value = int(text.strip())
        except ValueError:
            value = 1 << 64
        if not -(1 << bits) <= value < 1 << bits:
            raise _invalid(name, text, f"Not a number of type {TYPE_NAMES[bits]}")
        if value < low:
            raise _invalid(name, text, f"Value must be at least {low}")
        if high is not None and value > high:
            raise _invalid(name, text, f"Value must be no more than {high}")
        return value

    def flag(self, name: str, default: bool) -> bool:
        text = self.texts.get(name)
        if text is None:
            return default
        if text.strip().lower() not in ("true", "false"):
            raise _invalid(name, text, "Expected value to be either true or false")
        return text.strip().lower() == "true"

    def choice(self, name: str, default: str, choices: tuple[str, ...], advice: str | None = None) -> str:
        text = self.texts.get(name, default).strip()
        if text not in choices:
            raise _invalid(name, text, f"String must be one of: {', '.join(choices)}", advice)
        return text


def offset_reset(properties: TypedConfigs) -> str:
    """Return the auto.offset.reset strategy: earliest, latest, by_duration or none. Raises Failure."""
    if _reset_duration_ms(properties) is not None:
        return "by_duration"
    return properties.choice("auto.offset.reset", "latest", ("earliest", "latest", "none"))


def _reset_duration_ms(properties: TypedConfigs) -> int | None:
    """The duration of auto.offset.reset=by_duration:PT1H; None for other values. Raises Failure."""
    text = properties.texts.get("auto.offset.reset", "").strip()
    strategy, _, duration = text.partition(":")
    if strategy != "by_duration":
        return None
    from kcli.text.durations import duration_in_ms  # few clients have this config

    duration_ms = duration_in_ms(duration)
    if duration_ms is None:
        why = "The value must be of the format 'by_duration:<PnDTnHnMn.nS.>', such as by_duration:PT1H"
        raise _invalid("auto.offset.reset", text, why)
    if duration_ms < 0:
        raise _invalid("auto.offset.reset", text, "Negative duration is not supported")
    return duration_ms


def _invalid(name: str, value: str, why: str, advice: str | None = None) -> Failure:
    return Failure(
        f"Invalid value {hide_provided_values(value)} for configuration {name}: {why}", advice_on_value(value) or advice
    )


def reject_unsupported(texts: Mapping[str, str]) -> None:
    """Raise Failure for configs that this client does not support."""
    for name, (harmless, feature) in UNSUPPORTED.items():
        if texts.get(name) and texts[name].strip() not in harmless:
            value = hide_provided_values(texts[name])
            raise Failure(f"{name}={value} is not supported: this client does not support {feature}")


class NetworkConfig(NamedTuple):
    connect_ms: int = 10_000
    request_timeout_ms: int = 30_000
    retry_backoff_ms: int = 100
    retry_backoff_max_ms: int = 1_000
    reconnect_ms: int = 50
    reconnect_max_ms: int = 1_000
    metadata_age_ms: int = 300_000
    connect_max_ms: int = 30_000
    idle_ms: int = 540_000  # below 0: unlimited
    rebootstrap: bool = True  # connect to the bootstrap servers again when no known broker responds

    @classmethod
    def of(cls, texts: Mapping[str, str]) -> Self:
        """Read the configs for connections and retries. Raises Failure."""
        properties = TypedConfigs(texts)
        defaults = cls()
        read = properties.number
        request = read("request.timeout.ms", defaults.request_timeout_ms)
        return cls(
            read("socket.connection.setup.timeout.ms", defaults.connect_ms, bits=LONG),
            request,
            read("retry.backoff.ms", defaults.retry_backoff_ms, bits=LONG),
            read("retry.backoff.max.ms", defaults.retry_backoff_max_ms, bits=LONG),
            read("reconnect.backoff.ms", defaults.reconnect_ms, bits=LONG),
            read("reconnect.backoff.max.ms", defaults.reconnect_max_ms, bits=LONG),
            read("metadata.max.age.ms", defaults.metadata_age_ms, bits=LONG),
            read("socket.connection.setup.timeout.max.ms", defaults.connect_max_ms, bits=LONG),
            read("connections.max.idle.ms", defaults.idle_ms, -(1 << 63), bits=LONG),
            TypedConfigs({RECOVERY: texts.get(RECOVERY, "rebootstrap").lower()}).choice(RECOVERY, "", RECOVERIES)
            == "rebootstrap",
        )

    def patience_ms(self, failures: int) -> int:
        """Return the connection setup timeout after this number of consecutive failures (KIP-601)."""
        return max(self.connect_ms, min(self.connect_ms << min(failures, 30), self.connect_max_ms))


class ProducerConfig(NamedTuple):
    acks: int = -1
    batch_size: int = 16_384
    linger_ms: int = 5
    buffer_memory: int = 32 << 20
    codec: int = 0
    level: int | None = None
    in_flight: int = 5
    max_request: int = 1 << 20
    request_timeout_ms: int = 30_000
    delivery_ms: int = 120_000
    retries: int = (1 << 31) - 1
    retry_backoff_ms: int = 100
    retry_backoff_max_ms: int = 1_000
    max_block_ms: int = 60_000
    idempotence: bool = True
    partitioner: str = JAVA_PARTITIONER
    ignore_keys: bool = False
    round_robin: bool = False  # each record goes to the next partition
    adaptive: bool = True  # partitions of slow leaders get fewer records without a key
    rack: str | None = None  # records without a key go to leaders in this rack, if there are any
    transactional_id: str | None = None
    transaction_ms: int = 60_000  # when the coordinator aborts an open transaction
    adapts_to_link: bool = False  # not a config: large requests get more time, and leader_watch.py applies

    @classmethod
    def of(cls, texts: Mapping[str, str], *, transactions: bool = False) -> Self:
        """Read the configs of a producer.

        `transactions` says whether this tool supports a transactional.id. Raises Failure.
        """
        reject_unsupported(texts)
        properties = TypedConfigs(texts)
        defaults = cls()
        if texts.get("transactional.id") is not None and not transactions:
            raise Failure(
                f"transactional.id={texts['transactional.id']} is not supported: this tool does not use transactions"
            )
        _check_allocation_strategy(texts)
        read = properties.number
        acks = properties.choice("acks", "all", ("all", "-1", "0", "1"))
        codec = CODECS.index(properties.choice("compression.type", "none", CODECS))
        retries = read("retries", defaults.retries)
        in_flight = read("max.in.flight.requests.per.connection", defaults.in_flight, 1)
        linger = read("linger.ms", defaults.linger_ms, bits=LONG)
        request = read("request.timeout.ms", defaults.request_timeout_ms)
        delivery = read("delivery.timeout.ms", max(defaults.delivery_ms, linger + request))
        if delivery < linger + request:
            raise Failure("delivery.timeout.ms should be equal to or larger than linger.ms + request.timeout.ms")
        backoff = read("retry.backoff.ms", defaults.retry_backoff_ms, bits=LONG)
        idempotence = _idempotence(properties, acks, retries, in_flight)
        round_robin = texts.get("partitioner.class") == ROUND_ROBIN
        if round_robin and properties.has("partitioner"):
            raise Failure("partitioner and partitioner.class cannot be set together", "Remove one of them.")
        partitioner = properties.choice("partitioner", defaults.partitioner, PARTITIONERS, ROUND_ROBIN_ADVICE)
        return cls(
            acks=-1 if acks == "all" else int(acks),
            batch_size=read("batch.size", defaults.batch_size),
            linger_ms=linger,
            buffer_memory=read("buffer.memory", defaults.buffer_memory, bits=LONG),
            codec=codec,
            level=_level(properties, codec),
            in_flight=in_flight,
            max_request=read("max.request.size", defaults.max_request),
            request_timeout_ms=request,
            delivery_ms=delivery,
            retries=retries,
            retry_backoff_ms=backoff,
            retry_backoff_max_ms=max(backoff, read("retry.backoff.max.ms", defaults.retry_backoff_max_ms, bits=LONG)),
            max_block_ms=read("max.block.ms", defaults.max_block_ms, bits=LONG),
            idempotence=idempotence,
            partitioner=partitioner,
            ignore_keys=properties.flag("partitioner.ignore.keys", False) or round_robin,
            round_robin=round_robin,
            adaptive=properties.flag("partitioner.adaptive.partitioning.enable", defaults.adaptive),
            rack=None if round_robin else _preferred_rack(properties),
            transactional_id=_transactional_id(properties, idempotence),
            transaction_ms=read("transaction.timeout.ms", defaults.transaction_ms, 1),
        )


def _level(properties: TypedConfigs, codec: int) -> int | None:
    """Return the codec's compression level, or None for its default. Invalid levels of other codecs are errors, too."""
    levels = {
        config_codec: properties.number(name, 0, low, high=high)
        for config_codec, (name, low, high) in LEVELS.items()
        if properties.has(name)
    }
    if levels.get(GZIP) == 0:
        raise _invalid(LEVELS[GZIP][0], "0", "Value must be between 1 and 9 or equal to -1")
    return levels.get(codec)


def _check_allocation_strategy(texts: Mapping[str, str]) -> None:
    """Raise Failure unless buffer.memory.allocation.strategy is full or incremental, which are equivalent here."""
    name = "buffer.memory.allocation.strategy"
    if texts.get(name, "full").strip().lower() not in ("full", "incremental"):
        raise _invalid(name, texts[name], "String must be one of (case insensitive): FULL, INCREMENTAL")


def _preferred_rack(properties: TypedConfigs) -> str | None:
    """Return the rack that the partitioner prefers, or None unless partitioner.rack.aware is enabled.

    Raises Failure if partitioner.rack.aware is enabled without client.rack.
    """
    if not properties.flag("partitioner.rack.aware", False):
        return None
    if rack := properties.texts.get("client.rack", "").strip():
        return rack
    raise Failure("client.rack must be provided if partitioner.rack.aware is enabled")


def _transactional_id(properties: TypedConfigs, idempotence: bool) -> str | None:
    """The transactional id, if there is one. Raises Failure if other configs do not allow transactions."""
    name = properties.texts.get("transactional.id")
    if name is None:
        return None
    if not name:
        raise _invalid("transactional.id", name, "String must be non-empty")
    if not idempotence:
        raise Failure("Cannot set a transactional.id without also enabling idempotence.")
    if properties.flag("transaction.two.phase.commit.enable", False):
        raise Failure("transaction.two.phase.commit.enable=true is not supported: kcli cannot finish the second phase")
    return name


def _idempotence(properties: TypedConfigs, acks: str, retries: int, in_flight: int) -> bool:
    """Whether the producer is idempotent. Conflicting configs turn it off, or raise Failure if it was requested."""
    is_enabled = properties.flag("enable.idempotence", True)
    rules = {
        "Must set retries to non-zero when using the idempotent producer.": retries > 0,
        "Must set acks to all in order to use the idempotent producer. Otherwise we cannot guarantee idempotence.": (
            acks in ("all", "-1")
        ),
        "To use the idempotent producer, max.in.flight.requests.per.connection must be set to at most "
        f"{MAX_IDEMPOTENT_IN_FLIGHT}. Current value is {in_flight}.": in_flight <= MAX_IDEMPOTENT_IN_FLIGHT,
    }
    violated = [rule for rule, is_met in rules.items() if not is_met]
    if violated and is_enabled and properties.has("enable.idempotence"):
        raise Failure(violated[0])
    return is_enabled and not violated


class FetchConfig(NamedTuple):
    committed: bool = False
    reset: str = "latest"  # earliest, latest, by_duration or none
    max_wait_ms: int = 500
    min_bytes: int = 1
    max_bytes: int = 50 << 20
    partition_bytes: int = 1 << 20
    check_crcs: bool = True
    rack: str = ""  # client.rack
    api_ms: int = 60_000  # the longest wait for an offset look-up
    markers: bool = False  # whether transaction markers are returned like other batches; not a client config
    # The duration of auto.offset.reset=by_duration.
    reset_duration_ms: int = 0
    starts_small: bool = True  # responses reach `max_bytes` only on a link that is fast enough
    shared_bytes: int = 150 << 20  # for the responses of more than three leaders together; not a client config

    @classmethod
    def of(cls, texts: Mapping[str, str]) -> Self:
        """Read the configs for fetching. Raises Failure."""
        reject_unsupported(texts)
        properties = TypedConfigs(texts)
        defaults = cls()
        isolation = properties.choice("isolation.level", "read_uncommitted", ("read_committed", "read_uncommitted"))
        return cls(
            isolation == "read_committed",
            offset_reset(properties),
            properties.number("fetch.max.wait.ms", defaults.max_wait_ms),
            properties.number("fetch.min.bytes", defaults.min_bytes),
            properties.number("fetch.max.bytes", defaults.max_bytes),
            properties.number("max.partition.fetch.bytes", defaults.partition_bytes),
            properties.flag("check.crcs", defaults.check_crcs),
            texts.get("client.rack", defaults.rack).strip(),
            properties.number("default.api.timeout.ms", defaults.api_ms),
            reset_duration_ms=_reset_duration_ms(properties) or 0,
            starts_small=not properties.has("fetch.max.bytes"),
        )
