"""User-supplied documents are validated against a schema; the error lists every invalid location."""

from pathlib import Path

import pytest

from kcli.commands.reassign_partitions.plan_files import read_plan
from kcli.errors import ConfigurationError
from kcli.files import documents

SCHEMA = "output/topics"  # any will do
BOMB = "a0: &a0 [x, x]\n" + "".join(f"a{n}: &a{n} [*a{n - 1}, *a{n - 1}]\n" for n in range(1, 40))


def test_document_that_matches_its_schema_is_loaded(tmp_path: Path) -> None:
    path = tmp_path / "x.json"
    path.write_text('{"deleted": ["a"], "dryRun": true}')
    assert documents.load(str(path), SCHEMA) == {"deleted": ["a"], "dryRun": True}


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        (b"{", "x is not JSON: Expecting"),
        (b"\n\xff", "x is not JSON: line 2 is not in UTF-8"),
        (b"[" * 100_000, "x is not JSON: it is nested too deeply"),
        (b'{"a":' * 100_000, "x is not JSON: it is nested too deeply"),
        (b"[NaN]", "x is not JSON: NaN is not a number"),
        (b'{"deleted": ["\\ud83d"]}', "x is not JSON: 'utf-8' codec can't encode"),
        (b"[]", "x is invalid\nthe document: "),
        (b'{"topics": [{"topic": 5}]}', "x is invalid\n"),
    ],
)
def test_invalid_json_document_is_rejected(text: bytes, complaint: str) -> None:
    with pytest.raises(ConfigurationError) as rejected:
        documents.parse(text, SCHEMA, "x")
    assert rejected.value.message.startswith(complaint)


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("a: 1\nb: {c: 1,\n  c: 2}", "x.yaml, line 3: the name c occurs twice"),
        ("10: {}", "x.yaml, line 1: the name 10 is not a string: put it in quotes"),
        ("a: b: c", "x.yaml, line 1: this is not YAML: "),
        ("deleted: 5", "x.yaml is invalid\n"),
        ("- !!python/name:os.system", "x.yaml, line 1: this is not YAML: "),
        ("a: 1\nb: 0x_", "x.yaml, line 2: '0x_' cannot be read: invalid literal"),
        ("a: " + 5_000 * "9", "x.yaml, line 1: '9999"),
        ("a: !!int ''", "x.yaml, line 1: '' cannot be read"),
        ("a: !!bool x", "x.yaml, line 1: 'x' cannot be read"),
        ("a: !!timestamp x", "x.yaml, line 1: 'x' cannot be read"),
        (1_000 * "[", "x.yaml: it is nested too deeply"),
        (5_000 * "- ", "x.yaml: it is nested too deeply"),
        ("? [a]\n: b", "x.yaml, line 1: the name sequence is not a string"),
        ("a: &a [*a]", "x.yaml: an alias refers to itself"),
        (BOMB, "x.yaml: it has more than 1000000 values"),
        pytest.param(
            f"a: &a {'x' * 70_000}\nb: [{'*a,' * 1000}]", "x.yaml: with its aliases it has more", id="aliases"
        ),
        ("a: \x07", "x.yaml: this is not YAML: "),
    ],
)
def test_ambiguous_yaml_such_as_a_duplicate_key_is_rejected(
    text: str, complaint: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("x.yaml").write_text(text)
    with pytest.raises(ConfigurationError) as rejected:
        documents.load_yaml("x.yaml", SCHEMA)
    assert rejected.value.message.startswith(complaint)


def test_a_file_that_is_not_there_is_reported() -> None:
    with pytest.raises(ConfigurationError, match=r"Unable to read file no\.json"):
        documents.load("no.json", SCHEMA)


def test_whole_number_floats_are_parsed_as_integers() -> None:
    read = documents.parse(
        b'{"version": 1.0, "rules": [{"topics": "\\ud83d\\ude00", "brokers": [1e0, 2], "replication_factor": 2.0}]}',
        "placement-rules",
        "x",
    )
    assert repr(read) == repr(
        {"version": 1, "rules": [{"topics": "\U0001f600", "brokers": [1, 2], "replication_factor": 2}]}
    )
    assert documents._number("0.5") == 0.5


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-le", "utf-32"])
def test_document_encoding_is_detected(encoding: str) -> None:
    assert documents.parse('{"deleted": ["größe"], "dryRun": true}'.encode(encoding), SCHEMA, "x")["deleted"] == [
        "größe"
    ]


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        (" ", "It is empty."),
        ('{"deleted": ["a",]}', "There is an extra comma."),
        ('```json\n{"deleted": []}\n```', "Remove the ``` lines, which are Markdown code fences."),
        ('The plan:\n```\n{"deleted": []}\n```', "Remove the ``` lines, which are Markdown code fences."),
        ('{"deleted": ["```",]}', "There is an extra comma."),
        ('{"deleted": ["a"],}', "There is an extra comma."),
        ('{"deleted": ["a"] // later\n}', "JSON has no comments: remove them."),
        ("# mine\n{}", "JSON has no comments: remove them."),
        ("{'deleted': []}", 'Keys and strings need double quotes: "topic".'),
        ("{deleted: []}", 'Keys and strings need double quotes: "topic".'),
        ('{"deleted": [“a”]}', 'Keys and strings need double quotes: "topic".'),
        ('{"deleted" ["a"]}', None),
    ],
)
def test_common_json_mistakes_get_advice(text: str, advice: str | None) -> None:
    with pytest.raises(ConfigurationError, match="x is not JSON") as rejected:
        documents.parse(text.encode(), SCHEMA, "x")
    assert rejected.value.advice == advice


def test_saved_generate_output_gets_advice_to_keep_the_proposed_plan() -> None:
    """--generate > out.json saves both, with their headings."""
    text = (
        'Current partition replica assignment\n{"version":1}\n\n'
        'Proposed partition reassignment configuration\n{"version":1}\n'
    )
    with pytest.raises(ConfigurationError) as rejected:
        documents.parse(text.encode(), "reassignment", "my plan.json")
    assert (rejected.value.advice or "").endswith(
        "Keep line 5, below 'Proposed partition reassignment configuration': sed -n 5p 'my plan.json' > plan.json"
    )


def test_document_larger_than_128_mb_is_rejected() -> None:
    with pytest.raises(ConfigurationError, match="/dev/zero is larger than 128 MB"):
        documents.load("/dev/zero", SCHEMA)


def test_yaml_keeps_dates_as_strings_and_accepts_utf_16(tmp_path: Path) -> None:
    """Dates can be names of racks; PowerShell writes UTF-16."""
    text = "version: 1\nrules:\n- &one {topics: 2026-02-30, brokers: [1]}\n- {<<: *one, topics: größe}\n"
    for encoding in ("utf-8", "utf-8-sig", "utf-16"):
        (tmp_path / "x.yaml").write_bytes(text.encode(encoding))
        read = documents.load_yaml(str(tmp_path / "x.yaml"), "placement-rules")
        assert [rule["topics"] for rule in read["rules"]] == ["2026-02-30", "größe"]


def test_a_missing_field_is_reported() -> None:
    with pytest.raises(ConfigurationError, match="the document: it needs one of webhook, command, mail"):
        documents.check({"rules": [{"when": "lag"}]}, "monitor-alerts", "alerts.yaml")
    with pytest.raises(ConfigurationError, match=r"rules\[0\].topic: 5 is not of type 'string': put it in quotes"):
        documents.check({"rules": [{"when": "lag", "topic": 5}], "command": ["x"]}, "monitor-alerts", "alerts.yaml")


def test_validation_of_a_large_document_stops_after_100_errors() -> None:
    partitions = [{"topic": index} for index in range(100_000)]
    with pytest.raises(ConfigurationError, match="and 90 more, at least"):
        documents.check({"version": 1, "partitions": partitions}, "reassignment", "x")


def test_fields_that_resemble_known_ones_cause_a_warning() -> None:
    snapshot = {"brokers": [{"id": 0, "capacity": 1, "note": "new"}, {"id": 1, "Cordoned": True}], "partitions": []}
    assert documents.mistyped_fields(snapshot, "snapshot", "a.json") == [
        "Warning: a.json has the field brokers[].Cordoned, which is ignored. Did you mean cordoned?",
        "Warning: a.json has the field brokers[].capacity, which is ignored. Did you mean capacityBytes?",
    ]
    plan = {"version": 1, "partitions": [{"topic": "a", "partition": 0, "replicas": [1], "logDirs": ["/b"]}]}
    assert documents.mistyped_fields(plan, "reassignment", "b.json") == [
        "Warning: b.json has the field partitions[].logDirs, which is ignored. Did you mean log_dirs?"
    ]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_saved_generate_output_is_loaded_in_any_encoding(tmp_path: Path, encoding: str) -> None:
    plan = '{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[%d]}]}'
    proposed, current = documents.HEADINGS
    (tmp_path / "out").write_bytes(f"{current}\r\n{plan % 1}\r\n\r\n{proposed}\r\n{plan % 2}\r\n".encode(encoding))
    assert read_plan(str(tmp_path / "out")).targets[0].replicas == (2,)
    (tmp_path / "rollback").write_bytes(f"{plan % 1}\r\n\r\n{proposed}\r\n{plan % 2}\r\n".encode(encoding))
    assert read_plan(str(tmp_path / "rollback")).targets[0].replicas == (1,)


def test_only_the_files_of_kafkas_tools_may_have_text_after_their_object() -> None:
    text = b'{"partitions":[]}\n[2027-01-08 10:00:00,000] WARN The end.'
    assert documents.parse(text, "reassignment", "plan.json", ignores_rest=True) == {"partitions": []}
    with pytest.raises(ConfigurationError, match="Extra data: line 2 column 1"):
        documents.parse(text, "reassignment", "plan.json")
