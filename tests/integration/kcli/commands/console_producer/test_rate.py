"""kcli produce --rate as a process. The unit tests of `Pace` check the times."""

import json
import signal

import pytest

from tests.support.fake_brokers.log_broker import STALL
from tests.support.running.consoles import SECONDS
from tests.support.waiting import until

# A wait for the second record outlasts the test.
SLOWLY = "produce t --rate 0.001"


@pytest.mark.parametrize("options", ["", "--sync", "--acks 0"])
def test_all_lines_of_several_reads_are_sent_in_order(kcli, options):
    values = [b"%01000d" % number for number in range(50)]
    assert kcli(f"produce t --rate 2k {options}", b"\n".join(values)) == (b"", "", 0)
    until(lambda: kcli.cluster.values() == values, SECONDS, "all records")


def test_skipped_lines_and_the_end_of_the_input_take_no_time(kcli):
    _, _, code = kcli(f"{SLOWLY} --input json --skip-message-on-error", b'x\n\n{"value":"a"}\n')
    assert (kcli.cluster.values(), code) == ([b"a"], 0)


def test_the_warning_about_printed_records_is_not_repeated_for_each_skipped_line(kcli):
    _, err, _ = kcli(f"{SLOWLY} --parse-key --skip-message-on-error", b'{"topic":"t","partition":0,"offset":0}\n' * 3)
    assert (err.count("These lines are whole records"), err.count("(skipped)")) == (1, 3)


def test_a_dry_run_does_not_wait(kcli):
    assert kcli(f"{SLOWLY} --dry-run", b"a\nb\n") == (b"Would write 2 records to t.\nNothing was changed.\n", "", 0)


def test_a_transaction_is_rejected_before_any_request(kcli):
    _, err, code = kcli(f"{SLOWLY} -X transactional.id=load", b"a\n")
    assert err.startswith("--rate cannot be used with a transactional.id")
    assert (kcli.cluster.nodes[0].requests, code) == ([], 1)


def test_ctrl_c_says_where_to_continue_and_counts_the_lines_from_a_pipe(kcli):
    with kcli.running(f"{SLOWLY} --json") as process:
        process.stdin.write(b"a\nb\nc\n")
        process.stdin.flush()
        until(kcli.cluster.values, SECONDS, "the first record")
        process.send_signal(signal.SIGINT)
        out, err = process.communicate(timeout=SECONDS)
    assert (json.loads(out), process.returncode) == ({"topic": "t", "sent": 1, "failed": 0, "nextLine": 2}, 130)
    assert err.startswith(b"Produced 1 record to t.\n2 lines had been read from standard input, and were not sent.\n")
    assert err.endswith(b"tail -n +2\n")


@pytest.mark.long
def test_a_silent_broker_holds_back_the_input_and_then_ends_the_run(kcli):
    kcli.cluster.troubles = [STALL] * 100
    limits = "--max-block-ms 2000 --request-timeout-ms 3000 -X delivery.timeout.ms=3000"
    out, err, code = kcli(f"produce t --rate 100 --json {limits}", b"a\n" * 1000)
    assert "The brokers did not acknowledge the pending records within 2000 ms" in err
    assert (json.loads(out)["failed"], code) == (10, 1)
