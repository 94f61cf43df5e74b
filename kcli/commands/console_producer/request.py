"""The options of `kcli console-producer` as one value, and the producer configs that they stand for."""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.pipeline.client_configs import PRODUCER_TIMEOUTS, ProducerConfig
from kcli.errors import UsageError
from kcli.records.consoles.format_options import FormatOptions

CLIENT_ID = "console-producer"
LINE_READERS = ("org.apache.kafka.tools.LineMessageReader", "LineMessageReader")
KAFKA_RETRIES = 3
# After a broker's crash, requests may fail until the controller fences it, which takes 9 s. These retries outlast that.
RETRIES = 25
MIN_RATE = 1e-9  # beyond these limits, the times of a pace lose their precision
MAX_RATE = 1e9
RESTORE = "restore"  # the values of --large-numbers
AS_WRITTEN = "as-written"


class TuningOptions(NamedTuple):
    """The command line options that map to producer configs, such as --batch-size."""

    batch_size: int | None
    max_partition_memory_bytes: int | None
    message_send_max_retries: int | None
    retry_backoff_ms: int | None
    timeout: int | None
    request_required_acks: str | None
    request_timeout_ms: int | None
    metadata_expiry_ms: int | None
    max_block_ms: int | None
    max_memory_bytes: int | None
    socket_buffer_size: int | None
    compression_codec: str | None
    retries_longer: bool = False
    adapts_to_link: bool = False
    rate: float | None = None


class ProducerRequest(NamedTuple):
    """The options of `kcli console-producer`."""

    topic: str
    bootstrap_server: str | None
    key: str | None
    header: tuple[str, ...]
    partition: int | None
    value: str | None
    file: str | None
    null: bool
    delimiter: str | None
    sync: bool
    input: str
    ignore_partitions: bool
    large_numbers: str | None
    schema: str | None
    skip_message_on_error: bool
    print_offsets: bool
    dry_run: bool
    yes: bool
    rejects_mistyped_topic: bool
    line_reader: str
    reader_config: str | None
    reader_property: tuple[str, ...]
    old_property: tuple[str, ...]
    command_config: str | None
    producer_config: str | None
    command_property: tuple[str, ...]
    producer_property: tuple[str, ...]
    formats: FormatOptions
    tuning: TuningOptions


def records_per_second(text: str) -> float:
    """Parse the value of --rate. Raises UsageError."""
    from kcli.text.quantities import plain_record_rate  # most runs have no rate

    advice = "Write it as 500, 10k or 0.5. For no limit, leave out --rate."
    try:
        rate = float(plain_record_rate(text))
    except (ValueError, OverflowError) as error:
        raise UsageError(f"--rate takes a number of records per second, not '{text}'", advice) from error
    if rate <= 0:
        raise UsageError(f"--rate must be greater than 0, not {text}", advice)
    return min(max(rate, MIN_RATE), MAX_RATE)


def producer_configs(configs: Mapping[str, str], tuning: TuningOptions) -> dict[str, str]:
    """Return the producer configs with Kafka's precedence: an option, then the file or a property, then the default."""
    merged = {"client.id": CLIENT_ID} | dict(configs)
    for name, typed, default in (
        ("batch.size", tuning.batch_size, 16384),
        ("retries", tuning.message_send_max_retries, KAFKA_RETRIES),
        ("retry.backoff.ms", tuning.retry_backoff_ms, 100),
        # Lingering would turn an even pace into bursts.
        ("linger.ms", tuning.timeout, 1000 if tuning.rate is None else 0),
        ("acks", tuning.request_required_acks, "-1"),
        ("request.timeout.ms", tuning.request_timeout_ms, 30000 if adapts_to_link(configs, tuning) else 1500),
        ("metadata.max.age.ms", tuning.metadata_expiry_ms, 300000),
        ("max.block.ms", tuning.max_block_ms, 60000),
        ("buffer.memory", tuning.max_memory_bytes, 33554432),
        # Kafka's default of 102400 would only slow it down.
        ("send.buffer.bytes", tuning.socket_buffer_size, -1),
        ("compression.type", tuning.compression_codec, "none"),
    ):
        merged[name] = merged.get(name, str(default)) if typed is None else str(typed)
    if tuning.max_partition_memory_bytes is not None:
        merged["batch.size"] = str(tuning.max_partition_memory_bytes)
    has_default_retries = tuning.message_send_max_retries is None and "retries" not in configs
    # Without idempotence, each further retry could store the records once more.
    if tuning.retries_longer and has_default_retries and ProducerConfig.of(merged, transactions=True).idempotence:
        merged["retries"] = str(RETRIES)
    return merged


def adapts_to_link(configs: Mapping[str, str], tuning: TuningOptions) -> bool:
    """Whether the timeouts allow for a slow link. A timeout that the user has set holds as it is."""
    return tuning.adapts_to_link and tuning.request_timeout_ms is None and PRODUCER_TIMEOUTS.isdisjoint(configs)
