"""kcli metadata-shell with whole directories, corrupt files and a user at a terminal.

The golden tests cover the command's output.
"""

import json
from collections.abc import Iterator
from pathlib import Path
from random import Random

import jsonschema
import pytest

from kcli.commands.metadata_shell import render
from kcli.commands.metadata_shell.session import Session
from kcli.errors import Failure
from kcli.server_files import metadata_image, metadata_tree
from kcli_protocol.records import build
from kcli_protocol.records.batch import Record
from kcli_server.metadata.record_format import encode
from tests.support.fake_admin.world import run
from tests.support.sample_data import metadata_files

ROOT = Path(__file__).parents[5]
SCHEMA = json.loads((ROOT / "schemas/output/metadata-shell.schema.json").read_text())
LAST = "offset 103, epoch 4, time 2023-11-14T22:13:20.223Z[UTC]\n"


def shell(line: str, directory: Path) -> tuple[str, str, int]:
    return run(["metadata-shell", *line.split()], None, directory)


@pytest.fixture
def log(tmp_path: Path) -> Path:
    """The directory of a metadata log that continues after a snapshot, and ends within a transaction."""
    directory = tmp_path / "data" / "__cluster_metadata-0"
    metadata_files.write_log(directory)
    return directory


def test_a_directory_is_read_from_its_newest_snapshot_and_later_records(log: Path, tmp_path: Path) -> None:
    for path in ("data", "data/__cluster_metadata-0"):
        assert shell(f"-d {path} ls /image/topics/byName", tmp_path) == ("new\norders\npayments.eu\n", "", 0)
    assert shell("-d data cat /image/provenance", tmp_path) == (LAST, "", 0)


def test_an_incomplete_last_batch_is_ignored(log: Path, tmp_path: Path) -> None:
    segment = log / f"{103:020}.log"
    segment.write_bytes(segment.read_bytes()[:-10])
    assert shell("-d data cat /image/provenance", tmp_path) == (LAST, "", 0)


def test_older_snapshot_is_used_if_the_newest_is_corrupt(log: Path, tmp_path: Path) -> None:
    corrupt = log / "00000000000000000102-0000000004.checkpoint"
    corrupt.write_bytes(metadata_files.snapshot()[:-1])
    out, err, code = shell("-d data cat /image/provenance", tmp_path)
    assert (out, code) == (LAST, 1)
    assert err.startswith(f"data/__cluster_metadata-0/{corrupt.name}: position ")


def test_the_default_directory_is_the_local_clusters(log: Path, tmp_path: Path) -> None:
    node = tmp_path / "kcli-kafka" / "clusters" / "default" / "node-0"
    node.mkdir(parents=True)
    (node / "server.properties").write_text(
        f"log.dirs={tmp_path}/data\nprocess.roles=broker,controller\nnode.id=0\nlisteners=PLAINTEXT://localhost:9092\n"
    )
    notice = f"This is the metadata log of the local cluster, in {tmp_path}/data/__cluster_metadata-0.\n"
    assert shell("cat /image/provenance", tmp_path) == (LAST, notice, 0)
    run(["context", "set", "prod", "--bootstrap-server", "prod:1"], None, tmp_path)
    elsewhere = f"{notice}Other commands currently use the cluster at prod:1.\n"
    assert shell("cat /image/provenance", tmp_path) == (LAST, elsewhere, 0)


def test_a_directory_without_metadata_is_an_error(tmp_path: Path) -> None:
    out, err, code = shell("-d . ls", tmp_path)
    assert (out, err.splitlines()[0], code) == ("", ". has no __cluster_metadata-0", 1)


def test_a_single_segment_can_be_shown(log: Path, tmp_path: Path) -> None:
    (log / "00000000000000000103.log").rename(tmp_path / "a.log")
    _, err, code = shell("-s a.log ls", tmp_path)
    assert err.startswith("a.log: position 0: skipped the record at offset 103: no topic has the id ")
    assert code == 1


@pytest.mark.parametrize("line", ["ls / /local/version", "cat /image/provenance", "find /image", "tree /", "ls /none"])
def test_json_matches_its_schema(line: str, log: Path, tmp_path: Path) -> None:
    out, err, _ = shell(f"-d data --output json {line}", tmp_path)
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(out))
    assert err == ("ls: /none: no such file or directory.\n" if "none" in line else "")


def corrupt(data: bytes, chance: Random) -> bytes:
    """Return `data` corrupted as by a bad disk, a full disk or an incomplete copy."""
    out, at = bytearray(data), chance.randrange(len(data))
    match chance.randrange(5):
        case 0:
            del out[at:]
        case 1:
            out[at] ^= 1 << chance.randrange(8)
        case 2:
            out[at : at + 512] = bytes(len(out[at : at + 512]))
        case 3:
            out[at:at] = chance.randbytes(chance.randrange(1, 100))
        case _:
            out[at : at + 8] = chance.randbytes(8)
    return bytes(out)


@pytest.mark.parametrize(
    "whole", [metadata_files.snapshot(), metadata_files.first_segment()], ids=["snapshot", "segment"]
)
def test_metadata_file_corruption_is_reported_with_file_and_position(whole: bytes, tmp_path: Path) -> None:
    path = tmp_path / "damaged"
    for seed in range(300):
        path.write_bytes(corrupt(whole, Random(seed)))
        assert all(
            f"{path}: position " in trouble or "contains no metadata" in trouble for trouble in troubles(path)
        ), seed


def test_inconsistent_records_are_ignored(tmp_path: Path) -> None:
    """The records have a valid checksum, so their writer was faulty or newer."""
    path = tmp_path / "strange"
    for seed in range(300):
        chance, records = Random(seed), []
        for record in metadata_files.RECORDS:
            value = bytearray(encode(record, metadata_files.LATEST))
            if chance.random() < 0.2:
                value[chance.randrange(len(value))] = chance.randrange(256)
            records.append(Record(0, chance.choice([metadata_files.BEGAN_MS, -1, 1 << 62]), None, bytes(value)))
        path.write_bytes(build.build(records, base_offset=0, leader_epoch=1))
        assert all(f"{path}: position 0: " in trouble for trouble in troubles(path)), seed


def troubles(path: Path) -> Iterator[str]:
    try:
        file = metadata_image.load_file(str(path))
    except Failure as failure:
        yield failure.message
    else:
        assert list(render.tree(metadata_tree.image_tree(file.image, file.unsaid)))
        yield from file.troubles


def session() -> Session:
    return Session(metadata_tree.image_tree(metadata_image.load_file("rich").image), typed=True, width=lambda: 40)


@pytest.fixture
def rich(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Session:
    (tmp_path / "rich").write_bytes(metadata_files.snapshot())
    monkeypatch.chdir(tmp_path)
    return session()


@pytest.mark.parametrize(
    ("typed", "found"),
    [
        ("", ["cat", "cd", "exit", "find", "help", "history", "ls", "man", "pwd", "tree"]),
        ("h", ["help", "history"]),
        ("man t", ["tree"]),
        ("ls /im", ["/image/"]),
        (
            "cat /image/topics/byName/orders/",
            [f"/image/topics/byName/orders/{name}" for name in ("0", "10", "id", "name")],
        ),
        ("tree /local ../image/pro", ["../image/producerIds/", "../image/provenance"]),
        ("ls /image/absent/", []),
        ("pwd ", []),
        ("ls no", []),
    ],
)
def test_tab_completion_offers_commands_and_paths(rich: Session, typed: str, found: list[str]) -> None:
    assert rich.completions(typed)[1] == found


def test_output_is_arranged_in_columns(rich: Session) -> None:
    assert rich.line("ls /image").text == (
        "acls          delegationToken  scram\n"
        "clientQuotas  features         topics\n"
        "cluster       producerIds\n"
        "configs       provenance\n"
    )
