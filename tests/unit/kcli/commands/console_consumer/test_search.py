"""Searches of kcli console-consumer: what is read first, and what the closing sentences admit."""

from kcli.client.producer.partitioner import partition_for_key
from tests.support.consoles import fill, numbers
from tests.support.log_broker import OUT_OF_RANGE

SECOND = "written from 1970-01-01T00:00:01Z to 1970-01-01T00:00:01Z"


def test_the_partition_of_a_key_is_read_first_and_the_others_afterwards(kcli):
    kcli.cluster.add_topic("many", 4)
    expected = partition_for_key(b"ann", 4)
    for partition in range(4):
        fill(kcli.cluster, (b"ann", b"%d" % partition), (b"bob", b"x"), topic="many", partition=partition)
    out, err, code = kcli("console-consumer --topic many --from-beginning --until latest --key ann")
    assert (int(out.split()[0]), sorted(out.split()), code) == (expected, [b"0", b"1", b"2", b"3"], 0)
    assert err.splitlines()[1] == (
        f"Searched 8 records of 4 partitions, {SECOND}: 4 records match. "
        f"Read first, because the default partitioner puts this key there: many-{expected}."
    )


def test_an_empty_partition_of_the_key_does_not_end_the_search(kcli):
    fill(kcli.cluster, (b"ann", b"elsewhere"), topic="two", partition=1 - partition_for_key(b"ann", 2))
    for start in ("--from-beginning", "--offset -5", "--since 0"):
        assert kcli(f"console-consumer --topic two {start} --until latest --key ann")[::2] == (b"elsewhere\n", 0)


def test_a_partition_without_a_leader_is_named(kcli):
    leaderless = partition_for_key(b"ann", 2)
    fill(kcli.cluster, (b"ann", b"a"), topic="two", partition=1 - leaderless)
    kcli.cluster.leaders["two", leaderless] = -1
    out, err, code = kcli("console-consumer --topic two --from-beginning --until latest --key ann --timeout-ms 100")
    assert (out, code) == (b"a\n", 1)
    assert err.splitlines()[-1] == (
        f"Searched 1 record of 2 partitions, {SECOND}: 1 record matches. "
        f"Skipped for lack of a leader: two-{leaderless}."
    )


def test_records_that_are_deleted_meanwhile_are_counted_and_the_rest_is_searched(kcli):
    fill(kcli.cluster, *numbers(10))
    fill(kcli.cluster, (None, b"late 1"))

    class Retention(list):
        def pop(self, index):
            kcli.cluster.log_start["t", 0] = 10
            return super().pop(index)

    kcli.cluster.fetch_error["t", 0] = Retention([OUT_OF_RANGE])
    out, err, code = kcli.consume("--since 0 --until latest --grep 1")
    assert (out, code) == (b"late 1\n", 0)
    assert err.splitlines()[-1] == (
        f"Searched 1 record of 1 partition, {SECOND}: 1 record matches. "
        "Skipped because records were deleted meanwhile: 10 offsets of t-0."
    )


def test_a_search_that_ends_early_says_so(kcli):
    fill(kcli.cluster, *numbers(3))
    kcli.cluster.ends["t", 0] = 9
    _, err, _ = kcli.consume("--from-beginning --until latest --grep x --timeout-ms 200")
    assert err.endswith("0 records match. The search ended early. Not searched to the end: t-0.\n")


def test_an_empty_window_is_refused(kcli):
    _, err, code = kcli.consume("--since -1h --until -2h")
    assert (err.splitlines()[0], code) == ("The start -1h is after --until -2h", 1)
