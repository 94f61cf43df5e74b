"""The comparison sees the kinds of regressions that 0.7.0 had, and overlooks only what is harmless."""

import pytest

from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.campaigns.last_release import differences, guides, outcomes
from tests.campaigns.last_release.differences import Difference, Intended
from tests.campaigns.last_release.guides import Transcript
from tests.campaigns.last_release.outcomes import Outcome
from tests.campaigns.last_release.runs import Recorder
from tests.campaigns.last_release.versions import Caller, Line, Parse
from tests.conformance.campaign.updates import LAST_RELEASE

REJECTED = Parse(None, {}, "'true' is not a valid argument here", has_crashed=False)
CRASHED = Parse(None, {}, "It crashes: KeyError('topic')", has_crashed=True)
LATENCY = "Avg latency: 1.2 ms\nPercentiles: 50th = 1, 99th = 4, 99.9th = 9\n"


def create(*topics):
    return Parse("kcli topics", {"--topic": [*topics], "--create": [None]}, "", has_crashed=False)


def shown(output, *, code=0, changes=()):
    return Outcome(code, output, "", {*changes})


def kinds(text, old, new, caller):
    return [difference.kind for difference in outcomes.compare(Line(tuple(text.split()), caller), old, new)]


@pytest.mark.parametrize(
    ("old", "new", "kind"),
    [
        (create("orders"), create("orders"), None),
        (REJECTED, REJECTED._replace(output="Another message"), None),
        (create("orders"), create("orders", "true"), "another meaning"),
        (create("orders"), REJECTED, "newly rejected"),
        (REJECTED, create("orders", "true"), "newly accepted"),
        (REJECTED, CRASHED, "crash"),
    ],
)
def test_each_difference_of_two_parses_has_its_list(old, new, kind):
    assert differences.kind_of_difference(old, new) == kind


def test_a_meaning_is_the_same_for_all_names_of_a_command():
    parse = Parse("kcli perf produce", {"--topic": ["a b"], "--print-metrics": [None]}, "", has_crashed=False)
    assert parse.meaning == "producer-perf-test --print-metrics --topic='a b'"


@pytest.mark.parametrize(
    ("text", "old", "new", "expected"),
    [
        ("lag", shown("billing lags by 19 records"), shown("Lag of billing: 19 in 4 partitions"), []),
        ("lag", shown("billing lags by 19 records"), shown("billing lags by 18 records"), ["figures"]),
        ("lag", shown("billing lags by 19 records"), shown("audit: 19"), ["figures"]),
        ("e2e-latency lat", shown(LATENCY), shown(LATENCY.replace("4", "7")), []),
        ("e2e-latency lat", shown(LATENCY), shown("Throughput: 35.0 records/s"), ["figures"]),
        ("perf produce", shown("20 records sent"), shown("19 records sent"), ["figures"]),
        ("topics", shown("[2027-01-03 15:20:07,203] ERROR 3"), shown("[2027-01-03 15:20:08,201] ERROR 3"), []),
        ("topics", shown("[2027-01-03 15:20:07,203] ERROR 3"), shown("[2027-01-03 15:20:07,203] ERROR 4"), ["figures"]),
        ("undo", shown("Undo it? [y/N]: y"), shown("Done"), ["prompts"]),
        ("undo", shown("Done"), shown("Done", code=1), ["exit code"]),
        ("undo", shown("Done"), shown("Done", changes=["DeleteTopics name=orders"]), ["changes"]),
    ],
)
def test_a_terminal_may_reword_but_keeps_its_figures_prompts_and_changes(text, old, new, expected):
    assert kinds(text, old, new, Caller.TYPED) == expected


def test_a_pipe_may_gain_lines_but_not_change_them():
    old = shown('{\n  "topic": "orders"\n}')
    assert kinds("topics list", old, shown('{\n  "topic": "orders",\n  "size": 1\n}'), Caller.PIPE) == []
    assert kinds("topics list", old, shown('{\n  "name": "orders"\n}'), Caller.PIPE) == ["output"]


def test_an_age_may_have_more_digits_and_so_less_padding():
    old, new = shown("0\t9 ms ago  \tLeader"), shown("0\t12 ms ago \tLeader")
    assert kinds("metadata-quorum describe --replication --human-readable", old, new, Caller.PIPE) == []


def test_a_benchmark_result_may_have_another_patch_version():
    assert kinds("perf produce --json", shown('"kcli": "1.0.0"'), shown('"kcli": "1.0.1"'), Caller.PIPE) == []


@pytest.mark.parametrize(
    ("first", "second", "count"),
    [
        ((7, 0, 0), (7, 0, 0), 1),
        ((7, 0, 0), (7, 0, 1), 2),
        ((7, 0, 0), (7, 1, 0), 2),
        ((7, 0, 0), (8, 0, 0), 2),
        ((-1, -1, -1), (-1, -1, -1), 2),
    ],
)
def test_only_the_retry_of_an_idempotent_producer_is_no_further_record(first, second, count):
    recorder = Recorder(broker=None)
    record = Record(0, 1000, b"ann", b"paid")
    for producer_id, epoch, sequence in (first, second):
        batch = build([record], producer_id=producer_id, producer_epoch=epoch, base_sequence=sequence)
        recorder.count_records("orders", 0, batch)
    assert recorder.changes() == {f"Produce {count} records to orders"}


def test_a_guide_keeps_the_exit_code_of_each_step_and_its_end_state():
    old = Transcript({"perf merge": ["0", "1"], "undo": ["0"]}, {"acls --list": ["ann", "bob"]})
    new = Transcript({"perf merge": ["0", "0"], "undo": ["0"]}, {"acls --list": ["bob"]})
    assert [(kind, str(line), *texts) for kind, line, *texts in guides.compare("a.md", old, new)] == [
        ("exit code", "kcli perf merge  # in a.md", "0 1", "0 0"),
        ("end state", "kcli acls --list  # in a.md", "ann", "(nothing)"),
    ]


def test_the_state_of_a_cluster_leaves_out_what_chance_decides():
    assert guides.state_rows("orders:0:7\norders:1:5\n") == ["orders: 12"]
    partition = "\tTopic: orders\tPartition: 0\tLeader: 2\tReplicas: 2,0\tIsr: 2,0\tElr: \tLastKnownElr: \n"
    assert guides.state_rows(partition) == ["Topic: orders Partition: 0 Replicas:"]


def test_an_entry_covers_only_what_fits_all_of_its_patterns():
    entry = Intended("It continues an option.", ["newly rejected"], "^kcli topics", new="'true' is not")
    difference = Difference("newly rejected", Line(("topics", "create", "a", "true")), "topics", str(REJECTED))
    assert entry.covers(difference)
    assert not entry.covers(difference._replace(kind="another meaning"))
    assert not entry.covers(difference._replace(line=Line(("acls", "true"))))
    assert not entry.covers(difference._replace(new="rejected: Missing required argument"))


def test_an_entry_with_an_ignored_text_covers_no_other_change():
    entry = Intended("Rates get a leading zero.", ["changes"], "^kcli reassign", ignored=r"(?<==)0(?=\d)")
    difference = Difference("changes", Line(("reassign", "apply")), "rate=50 | rate=7", "rate=050 | rate=07")
    assert entry.covers(difference)
    assert not entry.covers(difference._replace(new="rate=050 | rate=08"))
    assert not entry.covers(difference._replace(new="DeleteTopics name=orders | rate=050 | rate=07"))


def test_a_note_must_be_in_the_section_of_the_last_release():
    entries = [Intended("", [], "", upgrade_note=words) for words in ("Add --yes to it", "Use a template")]
    notes = "### Upgrading from 0.7\n\n- Add --yes\n  to it.\n\n### Upgrading from 0.6\n\n- Use a template.\n"
    assert differences.missing_notes(entries, "0.7", notes) == entries[1:]


def test_the_upgrade_notes_have_each_intended_difference_that_needs_action():
    entries = differences.read_intended()
    assert {kind for entry in entries for kind in entry.kinds} <= {*differences.KINDS}
    assert differences.missing_notes(entries, LAST_RELEASE, differences.UPGRADE_NOTES.read_text()) == []
