"""kcli storage: the written files, byte for byte, and its JSON output."""

import base64
import json
import re
from collections.abc import Iterator
from pathlib import Path

import jsonschema
import pytest

from kcli.client.model.nodes import DirectoryMeta, FeatureLevel, FirstVoter, ScramCredential
from kcli.server_files import storage as files
from kcli_protocol.ids import DirectoryId, NodeId, uuid_of, uuid_text
from kcli_protocol.records import batch, body
from kcli_server.metadata import metadata_records as r
from tests.support.fake_admin.world import run
from tests.support.sample_data.metadata_files import snapshot

SCHEMA = json.loads((Path(__file__).parents[4] / "schemas/output/storage.schema.json").read_text())
CLUSTER = "8oKgTfwXTvOPGWGdX6gbcQ"
DIRECTORY = "GgGQxrlqSo-_UhJG915Zpg"
NOW_MS = 1_795_184_607_411
LEVELS = (
    FeatureLevel("metadata.version", 33),
    FeatureLevel("eligible.leader.replicas.version", 1),
    FeatureLevel("group.version", 1),
    FeatureLevel("share.version", 2),
    FeatureLevel("streams.version", 1),
    FeatureLevel("transaction.version", 2),
)
NEW_CLUSTER = files.FirstMetadata(LEVELS)
# Written by Apache Kafka 4.4.0: `StorageTool format -c node.properties`, and with --initial-controllers for node 1.
KAFKA_STATIC = base64.b64decode(
    "AAAAAAAAAAAAAABHAAAAAAIo3qvFACAAAAAAAAABoqKGTMgAAAGiooZMyP//////////////////AAAAASoAAAAIAAAAAxYAAAAA"
    "AaKihkwxAAAAAAAAAAAAAQAAAPEAAAAAAgkLF1QAAAAAAAUAAAGiooZNoQAAAaKihk2h//////////////////8AAAAGOgAAAAEu"
    "AQwAEW1ldGFkYXRhLnZlcnNpb24AIQAAWgAAAgFOAQwAIWVsaWdpYmxlLmxlYWRlci5yZXBsaWNhcy52ZXJzaW9uAAEAADQAAAQB"
    "KAEMAA5ncm91cC52ZXJzaW9uAAEAADQAAAYBKAEMAA5zaGFyZS52ZXJzaW9uAAIAADgAAAgBLAEMABBzdHJlYW1zLnZlcnNpb24A"
    "AQAAQAAACgE0AQwAFHRyYW5zYWN0aW9uLnZlcnNpb24AAgAAAAAAAAAAAAcAAAA/AAAAAALzPZgIACAAAAAAAAABoqKGTboAAAGi"
    "ooZNuv//////////////////AAAAARoAAAAIAAAABAYAAAAA"
)
KAFKA_DYNAMIC = base64.b64decode(
    "AAAAAAAAAAAAAACaAAAAAALGmG6uACAAAAACAAABoqKGZ5gAAAGiooZnmP//////////////////AAAAAyoAAAAIAAAAAxYAAAAA"
    "AaKihmZ0AAAeAAACCAAAAAUKAAAAAQAAggEAAAQIAAAABm4AAAIAAAABGgGQxrlqSo+/UhJG915ZpgILQ09OVFJPTExFUgpsb2Nh"
    "bGhvc3QjhQAAAAABAAAAAAAAAAAAAAADAAAA8QAAAAACI4er5wAAAAAABQAAAaKihmkTAAABoqKGaRP//////////////////wAA"
    "AAY6AAAAAS4BDAARbWV0YWRhdGEudmVyc2lvbgAhAABaAAACAU4BDAAhZWxpZ2libGUubGVhZGVyLnJlcGxpY2FzLnZlcnNpb24A"
    "AQAANAAABAEoAQwADmdyb3VwLnZlcnNpb24AAQAANAAABgEoAQwADnNoYXJlLnZlcnNpb24AAgAAOAAACAEsAQwAEHN0cmVhbXMu"
    "dmVyc2lvbgABAABAAAAKATQBDAAUdHJhbnNhY3Rpb24udmVyc2lvbgACAAAAAAAAAAAACQAAAD8AAAAAAk0W/4EAIAAAAAAAAAGi"
    "ooZpKgAAAaKihmkq//////////////////8AAAABGgAAAAgAAAAEBgAAAAA="
)
NODE = """\
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@localhost:9093
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
log.dirs=data
"""


@pytest.fixture
def work(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "node.properties").write_text(NODE)
    return tmp_path


def storage(work: Path, *line: str) -> tuple[str, str, int]:
    return run(["storage", *line], None, work)


def without_times(data: bytes) -> bytes:
    """Return `data` with each batch's timestamps and CRC set to zero."""
    clean = bytearray(data)
    for at, _ in batch.headers(data):
        clean[at + 17 : at + 21] = bytes(4)
        clean[at + 27 : at + 43] = bytes(16)
    return bytes(clean)


def write(work: Path, first: files.FirstMetadata | None = NEW_CLUSTER) -> Path:
    files.write_directory(str(work / "d"), DirectoryMeta(CLUSTER, 1, DIRECTORY), first, NOW_MS)
    return work / "d"


@pytest.mark.parametrize(
    ("first", "kafkas"),
    [
        (NEW_CLUSTER, KAFKA_STATIC),
        (
            files.FirstMetadata(LEVELS, (), 1, (FirstVoter(1, "localhost", 9093, DIRECTORY),), "CONTROLLER"),
            KAFKA_DYNAMIC,
        ),
    ],
    ids=["static quorum", "dynamic quorum"],
)
def test_the_first_snapshot_matches_kafkas(work: Path, first: files.FirstMetadata, kafkas: bytes) -> None:
    ours = without_times((write(work, first) / files.FIRST_CHECKPOINT).read_bytes())
    kafkas = without_times(kafkas)
    # The snapshot header record, which comes first, also contains a timestamp.
    time_at = slice(75, 83)
    assert ours[: time_at.start] + ours[time_at.stop :] == kafkas[: time_at.start] + kafkas[time_at.stop :]


def test_a_directory_without_metadata_log_has_meta_properties_only(work: Path) -> None:
    assert [path.name for path in write(work, None).iterdir()] == ["meta.properties"]


@pytest.mark.parametrize(("roles", "has_snapshot"), [("broker", False), ("controller", True)])
def test_only_controllers_get_the_first_snapshot(work: Path, roles: str, has_snapshot: bool) -> None:
    listener = {"broker": "PLAINTEXT://localhost:9092", "controller": "CONTROLLER://localhost:9093"}[roles]
    node = NODE.replace("broker,controller", roles).replace(
        "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093", listener
    )
    (work / "node.properties").write_text(node.replace("node.id=1", "node.id=2") if roles == "broker" else node)
    assert storage(work, "format", "-t", CLUSTER, "-c", "node.properties")[1:] == ("", 0)
    assert (work / "data" / files.FIRST_CHECKPOINT).exists() is has_snapshot
    assert not (work / "data" / "bootstrap.checkpoint").exists()


def test_meta_properties_match_kafkas(work: Path) -> None:
    lines = (write(work) / "meta.properties").read_text().splitlines()
    assert lines[0] == "#"
    assert re.fullmatch(r"#\w{3} \w{3} \d\d \d\d:\d\d:\d\d UTC \d{4}", lines[1])
    assert lines[2:] == ["node.id=1", f"directory.id={DIRECTORY}", "version=1", f"cluster.id={CLUSTER}"]


def test_written_files_can_be_read_back(work: Path) -> None:
    directory = write(work)
    assert files.read_meta(str(directory)) == DirectoryMeta(CLUSTER, 1, DIRECTORY)
    assert files.read_meta(str(work)) is None


def test_credentials_are_in_the_first_snapshot(work: Path) -> None:
    ann = ScramCredential("ann", 1, b"salt", b"stored", b"server", 4096)
    data = (write(work, files.FirstMetadata(LEVELS[:1], (ann,))) / files.FIRST_CHECKPOINT).read_bytes()
    values = [
        record.value or b""
        for at, head in batch.headers(data)
        if not head.is_control
        for record in body.of_batch(data, at)
    ]
    # Frame version 1, record 11 (UserScramCredentialRecord), version 0; compact strings and bytes; iterations; no tags.
    assert values[1] == b"\x01\x0b\x00\x04ann\x01\x05salt\x07stored\x07server" + (4096).to_bytes(4) + b"\0"


def test_format_writes_nothing_if_a_directory_belongs_to_another_cluster(work: Path) -> None:
    (work / "node.properties").write_text(NODE.replace("=data", "=data,more"))
    storage(work, "format", "-t", "other", "-c", "node.properties")
    (work / "more" / "meta.properties").unlink()
    out, err, code = storage(work, "format", "-t", CLUSTER, "-c", "node.properties", "-g")
    assert (out, code) == ("", 1)
    assert err == f"Invalid cluster.id in: data/meta.properties. Expected {CLUSTER}, but read other\n"
    assert not (work / "more" / "meta.properties").exists()


def test_format_warns_about_a_missing_registered_log_directory(work: Path) -> None:
    """Playbooks format with --ignore-formatted at each boot."""
    (work / "node.properties").write_text(NODE.replace("=data", "=data,more"))
    line = ["format", "-t", CLUSTER, "-c", "node.properties", "-g"]
    assert storage(work, *line)[1:] == ("", 0)
    metas = [files.read_meta(str(work / name)) for name in ("data", "more")]
    ids = tuple(DirectoryId(uuid_of(meta.directory_id or "")) for meta in metas if meta)
    registered = r.RegisterBrokerRecord(NodeId(1), False, ids[0], log_dirs=ids)
    (work / "data" / "__cluster_metadata-0" / "00000000000000000005-0000000001.checkpoint").write_bytes(
        snapshot([registered])
    )
    assert storage(work, *line)[1:] == ("", 0)
    (work / "more" / "meta.properties").unlink()
    assert storage(work, *line)[1:] == (
        f"A log directory of node 1 is missing (directory.id={uuid_text(ids[1])}). Is its disk mounted?"
        " The newly formatted directories start empty.\n",
        0,
    )


def test_an_unwritable_directory_is_reported(work: Path) -> None:
    (work / "file").touch()
    (work / "node.properties").write_text(NODE.replace("=data", "=file/data"))
    out, err, code = storage(work, "format", "-t", CLUSTER, "-c", "node.properties")
    assert (out, err, code) == ("", "Error while writing meta.properties file file/data: Not a directory\n", 1)


def test_meta_properties_are_written_last(work: Path) -> None:
    """A directory with meta.properties counts as formatted, so a partly written one must not have that file."""
    (work / "data" / files.FIRST_CHECKPOINT).mkdir(parents=True)
    assert storage(work, "format", "-t", CLUSTER, "-c", "node.properties")[2] == 1
    assert not (work / "data" / "meta.properties").exists()


def test_format_fails_if_a_log_directory_is_a_regular_file(work: Path) -> None:
    (work / "data").touch()
    _, err, code = storage(work, "format", "-t", CLUSTER, "-c", "node.properties")
    assert (err.splitlines()[0], code) == ("No available log directories to format.", 1)


def test_a_wrong_value_is_reported_with_file_and_line(work: Path) -> None:
    (work / "node.properties").write_text(NODE + "log.retention.hours=soon\n")
    _, err, code = storage(work, "format", "-t", CLUSTER, "-c", "node.properties")
    assert code == 1
    assert err.startswith("node.properties:7: Invalid value soon for configuration log.retention.hours")
    assert not (work / "data").exists()


def test_arguments_can_come_from_a_file(work: Path) -> None:
    (work / "args").write_text("format\n-t\nfrom a file\n-c\nnode.properties\n")
    assert storage(work, "@args")[2] == 0
    assert "cluster.id=from a file" in (work / "data" / "meta.properties").read_text()
    assert storage(work, "@none")[1].splitlines()[0] == "Could not read arguments from file 'none'"


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("format --no-such -t x", "unrecognized arguments: '--no-such'"),
        ("format -c node.properties -t", "argument --cluster-id/-t: expected one argument"),
        ("fromat", "invalid choice: 'fromat' (choose from 'info', 'format', "),
        ("format -c node.properties -t x word", "'word' is not a valid argument here"),
        ("format -I a -N", "argument --no-initial-controllers/-N: not allowed with argument --initial-controllers/-I"),
    ],
)
def test_usage_errors_have_argparses_messages(line: str, words: str, work: Path) -> None:
    out, err, code = storage(work, *line.split())
    assert (out, code) == ("", 1)
    assert err.startswith(words)
    assert "Try 'kcli storage" in err or "Did you mean format?" in err


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_an_argument_file_is_read_as_windows_saves_it(work: Path, encoding: str) -> None:
    (work / "arguments").write_bytes("version-mapping\r\n-r\r\n4.0\r\n".encode(encoding))
    assert storage(work, "@arguments") == storage(work, "version-mapping", "-r", "4.0")


def test_options_can_be_abbreviated_and_repeated(work: Path) -> None:
    out, err, code = storage(work, "format", "--clu", "first", "--cluster-id=last", "--conf", "node.properties")
    assert (err, code) == ("", 0)
    assert "cluster.id=last" in (work / "data" / "meta.properties").read_text()
    assert out.endswith("Formatting metadata directory data with metadata.version 4.4-IV2.\n")


def lines() -> Iterator[str]:
    yield "random-uuid"
    yield "info -c node.properties"
    yield "format -c node.properties -t abc"
    yield "info -c node.properties"
    yield "format -c node.properties -t abc -g"
    yield "version-mapping -r 4.0"
    yield "feature-dependencies -f eligible.leader.replicas.version=1 -f kraft.version=1"


def test_json_matches_its_schema(work: Path) -> None:
    for line in lines():
        out, err, code = storage(work, *line.split(), "--output", "json")
        assert (err, code) == ("", 1 if "does not exist" in out else 0), line
        jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(out))


def test_random_ids_are_valid(work: Path) -> None:
    """KIP-516: a random ID is never a reserved ID, and never starts with a dash, like an option."""
    from kcli.server_files import new_id

    ids = {new_id() for _ in range(1000)}
    assert len(ids) == 1000
    assert all(re.fullmatch(r"[A-Za-z0-9_][A-Za-z0-9_-]{21}", id_) for id_ in ids)


@pytest.mark.parametrize(
    ("voter", "message"),
    [("1@", "No hostname found after node id."), ("@a:9093", "Invalid @ at beginning of dynamic voter string.")],
)
def test_the_advice_for_an_invalid_voter_names_its_option(work: Path, voter: str, message: str) -> None:
    (work / "node.properties").write_text(NODE.replace("voters=1@", "bootstrap.servers="))
    _, err, code = storage(work, "format", "-c", "node.properties", "-t", CLUSTER, f"--initial-controllers={voter}")
    advice = "--initial-controllers takes a comma-separated list of ID@HOST:PORT:DIRECTORY-ID."
    assert (err.splitlines(), code) == ([message, advice], 1)
