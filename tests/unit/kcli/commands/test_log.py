"""kcli log and dump-log. docs/guides/looking-into-logs.md has their output."""

import json
import os
import re
import shutil
from pathlib import Path

import jsonschema
import pytest

from kcli.cli import run
from tests.support.sample_data import segments

ROOT = Path(__file__).parents[4]
FIXTURES, PAGE = ROOT / "tests/fixtures/log", ROOT / "docs/guides/looking-into-logs.md"
SCHEMA = jsonschema.Draft202012Validator(json.loads((ROOT / "schemas/output/dump-log.schema.json").read_text()))
STEM = "00000000000000000000"


@pytest.fixture
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The working directory: a log directory with two replicas of a partition."""
    for name in ("orders-0", "replica/orders-0"):
        shutil.copytree(FIXTURES / "plain", tmp_path / name)
    monkeypatch.chdir(tmp_path)
    return tmp_path


def kcli(capfdbinary: pytest.CaptureFixture[bytes], *args: str) -> tuple[int, str, str]:
    code = run(args)
    out, err = capfdbinary.readouterr()
    return code, out.decode(), err.decode()


def test_the_docs_show_the_output_of_explain(directory: Path, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    code, out, _ = kcli(capfdbinary, "log", "explain", "orders-0", "13")
    shown = re.search(r"(?:^    .*\n)+(?=\nFor a time)", PAGE.read_text(), re.MULTILINE)
    assert shown
    assert (code, out) == (0, re.sub("^    ", "", shown[0], flags=re.MULTILINE))


def test_a_time_is_looked_up_in_the_time_index(directory: Path, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    """The record at 1700000030000 is the first at or after second 29.500; the previous record is at 22.000."""
    code, out, _ = kcli(capfdbinary, "log", "explain", "orders-0", "@1700000029500", "--dir", ".", "--output", "json")
    document = json.loads(out)
    assert code == 0
    assert [step["step"] for step in document["steps"]] == ["segment", "timeIndex", "offsetIndex", "scan"]
    assert document["record"] == {"offset": 15, "timestamp": 1700000030000, "key": "k0", "value": None}


@pytest.mark.parametrize(
    ("place", "words"),
    [
        ("23", "No record has offset 23 or a later one"),
        ("@1900000000000", "No record has the timestamp 2030-03-17T17:46:40.000Z"),
        ("-5", "5 is not a recognized option"),
        ("soon", "'soon' is not an offset"),
        ("@soon", "'soon' is not a time"),
    ],
)
def test_missing_files_and_offsets_are_errors(
    place: str, words: str, directory: Path, capfdbinary: pytest.CaptureFixture[bytes]
) -> None:
    code, out, err = kcli(capfdbinary, "log", "explain", "orders-0", place)
    assert code == 1
    assert words in out + err


def test_replicas_are_compared_in_their_common_offsets(
    directory: Path, capfdbinary: pytest.CaptureFixture[bytes]
) -> None:
    os.truncate(f"replica/orders-0/{STEM}.log", 1100)  # within a batch that is being written
    code, out, _ = kcli(capfdbinary, "log", "diff", "orders-0", "replica/orders-0")
    assert (code, out) == (0, "The same bytes from offset 0 to 14.\norders-0 continues to offset 22.\n")


def test_log_diff_reports_which_replica_is_corrupt(directory: Path, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    path = Path(f"replica/orders-0/{STEM}.log")
    data = bytearray(path.read_bytes())
    data[1145] ^= 1
    path.write_bytes(data)
    code, out, _ = kcli(capfdbinary, "log", "diff", "orders-0", "replica/orders-0")
    assert code == 2
    same, divergence, intact, corrupt = out.splitlines()
    assert same == "The same bytes from offset 0 to 14."
    assert divergence.startswith("They differ at offset 15, in ")
    assert "damaged" not in intact
    assert corrupt.endswith("(damaged: the CRC of the batch does not match its bytes)")


def test_json_matches_its_schema(directory: Path, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    segments.write(directory)
    shutil.copytree(FIXTURES / "txn", directory / "txn")
    files = [str(file) for file in directory.rglob("*") if file.is_file()]
    decoders = {"metadata": "--cluster-metadata-decoder", "groups": "--offsets-decoder"}
    seen = 0
    for file in files:
        decoder = [option for name, option in decoders.items() if f"/{name}/" in file]
        _, out, _ = kcli(capfdbinary, "dump-log", "--files", file, "--output", "json", *decoder)
        for line in out.splitlines():
            SCHEMA.validate(json.loads(line))
            seen += 1
    assert seen > 200
