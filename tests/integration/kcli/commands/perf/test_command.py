"""kcli perf as a process, against a small cluster."""

import json
import re
import shlex
import signal
import sys
from contextlib import closing
from importlib.util import find_spec
from pathlib import Path

import jsonschema
import pytest

from kcli.perf import hdr_histogram
from tests.support.running.consoles import SCHEMAS, SECONDS, Kcli, fill, numbers
from tests.support.running.terminal import Terminal

SCHEMA = json.loads((SCHEMAS / "perf.schema.json").read_text())


@pytest.fixture
def results(kcli: Kcli, tmp_path: Path) -> tuple[str, str]:
    """The files of two runs."""
    paths = []
    for number in range(2):
        out, _, code = kcli("producer-perf-test --topic t --num-records 300 --output json --reporting-interval 1")
        assert code == 0
        paths.append(str(tmp_path / f"run{number}.json"))
        Path(paths[-1]).write_bytes(out)
    return paths[0], paths[1]


def local(kcli: Kcli, *words: str) -> tuple[str, str, int]:
    """Run a kcli perf command that connects to no broker."""
    done = kcli._calls.kcli(["perf", *words], b"", kcli._work, seconds=20)
    return done.stdout.decode(), done.stderr.decode(), done.returncode


def test_perf_compare_prints_a_table_and_valid_json(kcli: Kcli, results: tuple[str, str]) -> None:
    out, err, code = local(kcli, "compare", *results)
    assert [line.split("  ")[0] for line in out.splitlines()[1:3]] == ["records/s", "MiB/s"]
    assert (err, code) == ("", 0)
    out, err, code = local(kcli, "compare", *results, "--output", "json")
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(out))


def test_perf_plot_prints_throughput_and_latency_charts(kcli: Kcli, results: tuple[str, str]) -> None:
    out, err, code = local(kcli, "plot", results[0])
    assert "MiB/s over" in out
    assert "\nLatency (send to ack), ms\n" in out
    assert (err, code) == ("", 0)


def test_png_plot_is_written_or_missing_matplotlib_is_reported(
    kcli: Kcli, results: tuple[str, str], tmp_path: Path
) -> None:
    """If matplotlib is installed, only the PNG header is checked."""
    picture = tmp_path / "run.png"
    out, err, code = local(kcli, "plot", results[0], "--png", str(picture))
    if find_spec("matplotlib"):
        assert (out, err, code, picture.read_bytes()[1:4]) == ("", "", 0, b"PNG")
    else:
        python = shlex.quote(sys.executable)
        assert (out, err.splitlines(), code) == (
            "",
            ["--png needs the library matplotlib", f"Install it with: {python} -m pip install matplotlib"],
            1,
        )


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (None, "Unable to read file"),
        ('{"tool"', "{path} is not JSON"),
        ("{\n", "The run of {path} failed or has not ended."),
        ("{\n{\n", "{path} holds several results."),
        ("{}", "This is not a result of perf produce, perf consume or perf max."),
        ('{"tool": "producer-perf-test"}', "{path} is invalid"),
    ],
)
def test_a_file_without_a_result_is_an_error(kcli: Kcli, tmp_path: Path, content: str | None, message: str) -> None:
    path = tmp_path / "result.json"
    if content is not None:
        path.write_text(content)
    _, err, code = local(kcli, "plot", str(path))
    assert err.startswith(message.replace("{path}", str(path)))
    assert code == 1


def test_runs_of_two_tools_are_not_compared(kcli: Kcli, results: tuple[str, str], tmp_path: Path) -> None:
    out, _, _ = kcli("consumer-perf-test --topic t --num-records 300 --output json")
    (tmp_path / "read.json").write_bytes(out)
    _, err, code = local(kcli, "compare", results[0], str(tmp_path / "read.json"))
    assert "Only runs of the same tool can be compared." in err
    assert code == 1


def test_a_sweep_runs_every_combination(kcli: Kcli) -> None:
    options = "--num-records 50 --record-size 100 --compressions none,zstd --acks 1,all --batch-sizes 1000,5000"
    out, err, code = kcli(f"perf sweep --topic t {options} --output json")
    document = json.loads(out)
    jsonschema.Draft202012Validator(SCHEMA).validate(document)
    assert [
        (entry["compression"], entry["acks"], entry["batch_size"], entry["records"]) for entry in document["runs"]
    ] == [(codec, acks, size, 50) for codec in ("none", "zstd") for acks in ("1", "all") for size in (1000, 5000)]
    assert (len(err.splitlines()), code) == (8, 0)
    assert len(kcli.cluster.values()) == 400


def test_a_sweep_that_is_interrupted_between_two_runs_reports_the_finished_ones(kcli: Kcli) -> None:
    sizes = ",".join(map(str, range(1000, 1200)))
    with kcli.running(f"perf sweep --topic t --num-records 1 --acks 1 --batch-sizes {sizes} --json") as process:
        next(line for line in process.stderr if line.startswith(b"2 of 200"))
        process.send_signal(signal.SIGINT)
        out, _ = process.communicate(timeout=SECONDS)
    assert (json.loads(out)["runs"][0]["records"], process.returncode) == (1, 130)


@pytest.mark.parametrize(
    "line",
    [
        "perf sweep --acks 1 --batch-sizes 1000",
        "perf mixed --throughput -1",
        "e2e-latency --producer-acks 1 --record-size 10",
    ],
)
def test_unknown_client_configs_cause_a_warning(kcli: Kcli, line: str) -> None:
    _, err, code = kcli(f"{line} --topic t --num-records 3 --command-property linger.ms=0 --command-property foo=1")
    assert (err, code) == ("Ignoring unknown client config 'foo'\n", 0)


def test_a_mixed_run_reads_the_records_it_writes(kcli: Kcli) -> None:
    fill(kcli.cluster, *numbers(5))
    out, err, code = kcli("perf mixed --topic t --num-records 400 --throughput 2000 --record-size 30 --output json")
    document = json.loads(out)
    jsonschema.Draft202012Validator(SCHEMA).validate(document)
    assert (document["records"], document["failed"], document["foreign"]) == (400, 0, 0)
    assert sum(count for _, count in hdr_histogram.decoded(document["histogram"]["hdr"])) == 400
    assert (err, code) == ("", 0)


@pytest.mark.parametrize("line", ["mixed --throughput 2000", "sweep --acks 1 --batch-sizes 1000"])
def test_perf_test_topic_is_created_if_no_topic_is_given(kcli: Kcli, line: str) -> None:
    _, err, code = kcli(f"perf {line} --num-records 5")
    delete = f"kcli topics delete perf-test --bootstrap-server {kcli.cluster.bootstrap}"
    notice = f"Creating topic perf-test. Delete it with: {delete}"
    assert (notice in err.splitlines(), code) == (True, 0)
    assert len(kcli.cluster.values("perf-test")) == 5


@pytest.mark.parametrize("line", ["mixed --throughput 2000", "sweep --acks 1 --batch-sizes 1000"])
def test_a_missing_topic_is_created_if_brokers_allow_it(kcli: Kcli, line: str) -> None:
    kcli.cluster._auto_create = True
    _, err, code = kcli(f"perf {line} --topic other --num-records 5")
    assert "Topic other did not exist and was created." in err.splitlines()
    assert (len(kcli.cluster.values("other")), code) == (5, 0)


@pytest.mark.parametrize("line", ["mixed --throughput 2000", "sweep --acks 1 --batch-sizes 1000"])
def test_a_terminal_shows_the_progress(kcli: Kcli, line: str) -> None:
    with closing(Terminal()) as terminal, open(terminal.theirs, "wb") as screen:
        with kcli.running(f"perf {line} --topic t --num-records 400 --record-size 30", stderr=screen) as process:
            out, _ = process.communicate(timeout=SECONDS)
        shown = terminal.look()
    assert re.match(rb"\r\x1b\[K\[[#.]{12}\] +\d+%  \d+ records, [\d,.]+ records/s, [\d.]+ \w+/s\r", shown)
    # The progress line is erased at the end. Only the corrected latency of perf mixed follows.
    assert re.search(rb"\r\x1b\[K(Counted from [^\x1b]*)?\Z", shown)
    assert (b"\x1b" in out, process.returncode) == (False, 0)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("sweep --topic t --acks 2", "--acks: '2' is not valid. It takes 0, 1, all, -1."),
        ("sweep --topic t --batch-sizes ,", "--batch-sizes: ',' is not valid. It takes a comma-separated list."),
        ("sweep --topic t --batch-sizes 1x", "--batch-sizes: '1x' is not a number of bytes."),
        ("sweep --topic t --lingers 5,-1", "--lingers: '-1' is not a number of milliseconds."),
        ("sweep --topic t --throughput 0", "--throughput 0 would never send a record. Use -1 for no limit."),
        ("sweep --topic t --num-records 0", "--num-records should be greater than zero."),
        ("sweep --topic t --record-size 2000000000", "--record-size is above 1073741824."),
        ("mixed --topic t --throughput inf", "Cannot parse argument 'inf' of option throughput"),
        ("mixed --topic t --throughput 0", "--throughput 0 would never send a record. Use -1 for no limit."),
        ("mixed --topic t --record-size 7", "--record-size must be at least 8"),
        ("mixed --topic absent --num-records 5", "Topic absent does not exist"),
    ],
)
def test_invalid_options_are_reported_in_two_lines(kcli: Kcli, line: str, message: str) -> None:
    out, err, code = kcli(f"perf {line}")
    assert err.startswith(message)
    assert (out, len(err.splitlines()) <= 2, code) == (b"", True, 1)
