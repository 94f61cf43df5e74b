"""Every benchmark's JSON result has the same figures, under the same names, as each view of it."""

import json
import re
from typing import NamedTuple

import pytest

from kcli.perf.render_summary import summary
from kcli.testing import Cluster
from tests.support.fake_admin.world import run

FIGURES = {"avg": "avg", "p50": "50th", "p95": "95th", "p99": "99th", "p999": "99.9th", "max": "max"}
PRODUCER, CONSUMER = "producer-perf-test", "consumer-perf-test"


class Benchmark(NamedTuple):
    """A command line, and the name and the JSON field of its main latency."""

    tool: str
    line: str
    name: str
    field: str = "latency_ms"
    has_summary: bool = True


BENCHMARKS = [
    Benchmark(PRODUCER, "perf produce new", "send to ack"),
    Benchmark(PRODUCER, "perf produce new --throughput 5k", "schedule to ack", "corrected_latency_ms"),
    Benchmark(PRODUCER, "perf produce new --warmup-records 20", "send to ack"),
    Benchmark(CONSUMER, "perf consume old", "poll"),
    Benchmark(CONSUMER, "perf consume old --latency", "end to end", "end_to_end_ms"),
    Benchmark("e2e-latency", "e2e-latency new", "end to end"),
    Benchmark("perf mixed", "perf mixed new", "end to end", "end_to_end_ms"),
    Benchmark("perf sweep", "perf sweep new --acks 1 --batch-sizes 1000", "send to ack", has_summary=False),
    Benchmark("share-consumer-perf-test", "share-consumer-perf-test old", "poll", has_summary=False),
]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    home = tmp_path_factory.mktemp("home")
    with Cluster(tmp_path_factory.mktemp("cluster"), config={"offsets.topic.num.partitions": "1"}) as cluster:
        for line in (
            "topics create old new",
            "perf produce old --num-records 50",
            "configs --alter --group perf-share-consumer --add-config share.auto.offset.reset=earliest",
        ):
            assert run([*line.split(), "-b", cluster.bootstrap], None, home)[2] == 0
        yield cluster


def numbers_after(label, text):
    """Return the numbers in the rest of the only line that has this label."""
    (rest,) = re.findall(rf"{re.escape(label)}(.*)", text)
    return [float(number.replace(",", "")) for number in re.findall(r"(?<![\w.])\d[\d,]*\.?\d*", rest)]


def rounded(figure):
    """Views show one or two decimals, and none from 100 on."""
    return pytest.approx(figure, rel=0.0051, abs=0.051)


@pytest.mark.parametrize("case", BENCHMARKS, ids=lambda case: case.line)
def test_each_view_has_the_main_figures_of_the_result(cluster, tmp_path, case):
    def measure(*options, columns=None):
        words = [*case.line.split(), "--num-records=50", "--max-p99=0", *options, "-b", cluster.bootstrap]
        out, err, code = run(words, None, tmp_path, columns=columns)
        assert code == 2, err
        return out, numbers_after(f"The 99th percentile ({case.name}) was", err)[0]

    def view(*words):
        return run(["perf", *words], None, tmp_path)

    text, checked_ms = measure("--json")
    result = json.loads(text)
    period = result["runs"][0] if "runs" in result else result.get("steady") or result
    latency = period[case.field]
    assert checked_ms == rounded(latency["p99"])

    if case.has_summary:
        shown = summary(case.tool, {}, "Measured", {"bytes": 0} | result)
        assert numbers_after("Throughput:", shown)[0] == rounded(period["records_per_s"])
        assert numbers_after(case.name, shown) == [rounded(latency[figure]) for figure in FIGURES]
        screen, checked_ms = measure(columns=80)
        assert numbers_after(case.name, screen)[3] == rounded(checked_ms)

    if case.tool in (PRODUCER, CONSUMER):
        (tmp_path / "run.json").write_text(text)
        (tmp_path / "twin.json").write_text(json.dumps(result | {"run_id": "twin"}))
        label, prefix = (case.name, "") if period is result else (f"{case.name}, after the warm-up", "steady ")
        bars = view("plot", "run.json")[0].split(f"Latency ({label}), ms")[1]
        table = view("compare", "run.json", "twin.json")[0]
        for figure, name in FIGURES.items():
            assert numbers_after(f" {figure} ", bars) == [rounded(latency[figure])]
            assert numbers_after(f"\n{prefix}{case.name} {name}, ms", table)[0] == rounded(latency[figure])
        assert numbers_after(f"\n{prefix}records/s", table)[0] == rounded(period["records_per_s"])
        merged = view("merge", "run.json", "twin.json")[1]
        assert numbers_after("2 runs:", merged)[0] == rounded(2 * result["records_per_s"])
        assert numbers_after(f"The 99th percentile ({label}) was", merged) == [rounded(latency["p99"])]
