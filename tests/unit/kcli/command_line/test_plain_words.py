"""Every plain word counts: one that only continues the option before it does not become a name."""

import pytest

from tests.support.running.parsing import parse

NO_VALUE = "takes no value. Omit the option to turn it off."
COMMAS = "Separate the values with commas, and no spaces:"
DURATION = "Write the duration without a space:"
UNIT = "Write the unit without a space:"


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("topics create orders --if-not-exists true", f"--if-not-exists {NO_VALUE}"),
        ("topics delete --dry-run False orders", f"--dry-run {NO_VALUE}"),
        ("topics delete orders -y no", f"--yes {NO_VALUE}"),
        ("topics create orders --json true", f"--json {NO_VALUE}"),
        ("topics create orders --compact false", f"--compact {NO_VALUE}"),
        ("topics create orders --if-not-exists on", f"--if-not-exists {NO_VALUE}"),
        ("consume orders -e true", f"-e {NO_VALUE}"),
        ("topics list --exclude-internal true", f"--exclude-internal {NO_VALUE}"),
        ("topics create orders --replica-assignment 0:1 1:2", f"{COMMAS} --replica-assignment 0:1,1:2"),
        ("reassign generate orders --brokers 0 1 2", f"{COMMAS} --broker-list 0,1"),
        ("get-offsets orders --partitions 0, 1", f"{COMMAS} --partitions 0,1"),
        ("consume orders -p 0 1", f"{COMMAS} --partition 0,1"),
        ("delete-records orders -p 0, 1", f"{COMMAS} --partition 0,1"),
        ("consume orders --last 5 10", "--last takes one value."),
        ("perf produce load --num-records 5 --record-size 1 KB", f"{UNIT} --record-size 1KB"),
        ("verifiable-producer --throughput 5 k", f"{UNIT} --throughput 5k"),
        ("perf produce --num-records 5 M", f"{UNIT} --num-records 5M"),
        ("consume orders --since 2 h", f"{UNIT} --since 2h"),
        ("topics create orders --config retention.ms=7 days", f"{UNIT} --config retention.ms=7days"),
        ("topics create orders retention.bytes=1 GB", f"{UNIT} --config retention.bytes=1GB"),
        ("topics create orders retention.bytes=1 G", f"{UNIT} --config retention.bytes=1G"),
        ("topics create orders retention.ms=7 Days", f"{UNIT} --config retention.ms=7Days"),
        ("topics create orders --retention 1d 12h", f"{DURATION} --config retention.ms=1d12h"),
        ("consume orders --since -1h 30m", f"{DURATION} --since -1h30m"),
        ("get-offsets orders --time 2026-12-30 12:00", "Quote the whole time: --time '2026-12-30 12:00'"),
        ("topics create orders -p 3 compact", "Did you mean --compact?"),
        ("topics create fresh --partitions 1 compacted", "Did you mean --compacted?"),
        ("topics create orders --config retention.ms 604800000", "Did you mean --config retention.ms=604800000?"),
    ],
)
def test_a_word_that_continues_an_option_is_rejected(line, advice):
    parsed = parse(line)
    assert (parsed.command, parsed.err.splitlines()[1]) == (None, advice)


@pytest.mark.parametrize(
    ("line", "topics"),
    [
        ("topics create --if-not-exists --topic true", ("true",)),
        ("topics create true --if-not-exists", ("true",)),
        ("topics create --if-not-exists -- true", ("true",)),
        ("topics create -p 3 2026", ("2026",)),
        ("topics delete --yes 2025 2026", ("2025", "2026")),
        ("topics delete --yes --dry-run compacted plain", ("compacted", "plain")),
        ("consume orders --last 1 keys", ("orders", "keys")),
        ("topics create --json 2026", ("2026",)),
        ("topics create a --compact b", ("a", "b")),
        ("topics create a -p 3 b", ("a", "b")),
        ("topics create --retention 1d 12h", ("12h",)),
        ("topics create -p 3 hours", ("hours",)),
        ("topics describe a -b 127.0.0.1:9092 2026", ("a", "2026")),
        ("consume --from-beginning 1", ("1",)),
        ("consume --timeout-ms 100 b", ("b",)),
        ("configs alter a.a a.b a.c --delete-config retention.ms", ("a.a", "a.b", "a.c")),
        ("configs alter a b c --retention 7d", ("a", "b", "c")),
        ("configs alter a b c --dry-run retention.ms=7d", ("a", "b", "c")),
        ("configs set a preallocate true --delete-config segment.ms", ("a",)),
    ],
)
def test_other_words_are_topics(line, topics):
    assert parse(line).values["topic"] == topics


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("consume 'a,b;touch x'", "Write each topic as a separate argument, without --topic."),
        ("groups reset billing 'a b' --to latest", "For a topic: --topic 'a b'"),
        ("reassign generate orders plan.json", "To save the plan: --plan-file FILE"),
        ("consume orders -D ';'", "--formatter-property line.separator=..."),
        ("consume -Q -t orders:0:-1", "kcli get-offsets TOPIC --time TIME"),
    ],
)
def test_a_rejected_line_leads_to_the_right_one(line, advice):
    assert parse(line).err.splitlines()[1].endswith(advice)
