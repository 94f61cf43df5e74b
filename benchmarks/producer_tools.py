"""`kcli producer-perf-test` compared with Kafka's and librdkafka's tools, in the cases whose results differ.

Kafka's tool is slower in a new JVM, which is how users start it, than in a warmed-up JVM. With idempotence, librdkafka
keeps only one request per partition in flight, whatever its configs allow.

All cases take turns in each round. A row's rounds are therefore spread over the whole run, and its spread shows how
much the machine changes in that time.
"""

from collections.abc import Callable, Iterator
from contextlib import closing
from functools import partial

from benchmarks import librdkafka, tools
from benchmarks.bench import Bench, Row, Table, in_turns
from benchmarks.steady import DEFAULTS, QUICK_DELETION, System
from benchmarks.stock import StockKafka, WarmTools
from benchmarks.throughput import RECORD_BYTES, speeds
from benchmarks.tools import Measurement, Tool
from tests.support.servers.broker import Broker

RECORDS = 400_000
WARM_UPS = 2
# Kafka's defaults, which librdkafka does not share, with acks=1 or with idempotence.
ACKS_1 = {**librdkafka.SMALL, librdkafka.IN_FLIGHT: librdkafka.DEFAULT_IN_FLIGHT}
IDEMPOTENT = {**ACKS_1, "acks": "all", "enable.idempotence": "true"}


def producer_tools(bench: Bench) -> Iterator[Row]:
    librdkafka.version()
    records = max(librdkafka.MIN_WRITTEN_RECORDS, bench.records(RECORDS))
    warm_jvm = bench.stack.enter_context(closing(WarmTools()))
    kafka_broker = System(bench.stack.enter_context(StockKafka(bench.directory / "kafka", QUICK_DELETION)), warm_jvm)
    kcli_broker = System(bench.stack.enter_context(Broker(bench.directory / "kcli", QUICK_DELETION)), tools.ours)

    def perf_test(system: System, tool: Tool, configs: librdkafka.Configs) -> Callable[[], Measurement]:
        return partial(librdkafka.write_with_perf_test, system, tool, records, configs)

    kcli_on_kafka = perf_test(kafka_broker, tools.ours, DEFAULTS)
    kafka_in_warm_jvm = perf_test(kafka_broker, warm_jvm, DEFAULTS)
    cases = {
        "Kafka's tool in a new JVM; Kafka broker": (kcli_on_kafka, perf_test(kafka_broker, tools.theirs, DEFAULTS)),
        "Kafka's tool in a warm JVM; Kafka broker": (kcli_on_kafka, kafka_in_warm_jvm),
    }
    for name, configs in ("idempotence", IDEMPOTENT), ("`acks=1`", ACKS_1):
        cases[f"librdkafka with {name}; kcli broker"] = (
            perf_test(kcli_broker, tools.ours, configs),
            partial(librdkafka.write_with_librdkafka, kcli_broker, records, configs),
        )

    for _ in range(WARM_UPS):
        kafka_in_warm_jvm()
    sides = {side: side for pair in cases.values() for side in pair}
    runs = in_turns(bench.rounds, sides, written=records * RECORD_BYTES)
    for name, (ours, theirs) in cases.items():
        yield speeds(name, (runs[ours], runs[theirs]))._replace(table=Table.PRODUCERS)
