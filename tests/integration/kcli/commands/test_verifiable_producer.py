"""kcli verifiable-producer reports every record, also failed ones; a signal ends the run cleanly."""

import json
import signal
from typing import Any

from tests.support.fake_brokers.log_broker import LOSE, MOVE, STALL
from tests.support.running.consoles import SECONDS, Kcli
from tests.support.waiting import until

INVALID_RECORD = 87


def produce(kcli: Kcli, options: str) -> tuple[list[dict[str, Any]], str, int]:
    out, err, code = kcli(f"verifiable-producer --topic t {options}")
    return [json.loads(line) for line in out.splitlines()], err, code


def test_each_record_is_printed_with_its_offset(kcli: Kcli) -> None:
    kcli.cluster.troubles += [LOSE, MOVE]
    events, _, code = produce(kcli, "--max-messages 500 --value-prefix 7 --command-config /dev/null")
    assert code == 1, "Kafka's tool has no retries either"
    sent = [event for event in events if event["name"] == "producer_send_success"]
    assert events[-1]["acked"] == len(sent) < events[-1]["sent"] == 500
    stored = kcli.cluster.logs["t", 0].values()
    assert all(stored[event["offset"]] == event["value"].encode() for event in sent)


def test_a_rejected_record_is_printed_with_its_java_exception(kcli: Kcli) -> None:
    kcli.cluster.troubles.append(INVALID_RECORD)
    events, _, code = produce(kcli, "--max-messages 1 --repeating-keys 3")
    for event in events:
        del event["timestamp"]
    assert events[1] == {
        "name": "producer_send_error",
        "topic": "t",
        "key": "0",
        "value": "0",
        "exception": "class org.apache.kafka.common.InvalidRecordException",
        "message": "This record has failed the validation on broker and hence will be rejected.",
    }
    assert (events[-1]["sent"], events[-1]["acked"], code) == (1, 0, 1)


def test_a_signal_ends_the_run_cleanly(kcli: Kcli) -> None:
    with kcli.running("verifiable-producer --topic t --throughput 50") as process:
        until(lambda: len(kcli.cluster.values()) > 3, SECONDS, "some records")
        process.send_signal(signal.SIGTERM)
        out, err = process.communicate(timeout=SECONDS)
    documents = [json.loads(line) for line in out.splitlines()]
    sent = [event["value"] for event in documents if event["name"] == "producer_send_success"]
    assert sent == [str(number) for number in range(len(kcli.cluster.values()))]
    assert [event["name"] for event in documents[-2:]] == ["shutdown_complete", "tool_data"]
    assert (documents[-1]["sent"], documents[-1]["acked"]) == (len(sent), len(sent))
    assert (err, process.returncode) == (b"", 143)


def test_a_second_signal_drops_unsent_records(kcli: Kcli) -> None:
    kcli.cluster.troubles = [STALL] * 1000
    with kcli.running("verifiable-producer --topic t --max-messages 5") as process:
        assert process.stderr
        assert process.stdout
        until(lambda: kcli.cluster.produce_requests > 0, SECONDS, "the records to go")
        process.send_signal(signal.SIGINT)
        assert process.stderr.readline().startswith(b"Waiting for the last records to be acknowledged.")
        process.send_signal(signal.SIGINT)
        assert process.stderr.read().endswith(b"5 of 5 records were not acknowledged.\n")
        assert json.loads(process.stdout.read().splitlines()[-1])["acked"] == 0
        assert process.wait(SECONDS) == 1


def test_a_closed_output_ends_the_run_silently(kcli: Kcli) -> None:
    """As with `| head -1`."""
    with kcli.running("verifiable-producer --topic t --max-messages 100000") as process:
        assert process.stdout
        assert process.stderr
        assert b"startup_complete" in process.stdout.readline()
        process.stdout.close()
        assert (process.wait(SECONDS), process.stderr.read()) == (0, b"")


def test_each_record_for_an_invalid_topic_is_printed_as_an_error(kcli: Kcli) -> None:
    out, err, code = kcli("verifiable-producer --max-messages 2", b"", "--topic", "bad name")
    events = [json.loads(line) for line in out.splitlines()]
    errors = [(event["value"], event["exception"]) for event in events if event["name"] == "producer_send_error"]
    assert errors == [(value, "class org.apache.kafka.common.errors.InvalidTopicException") for value in "01"]
    assert (events[-1]["sent"], err, code) == (2, "Invalid topics: [bad name]\n", 1)
