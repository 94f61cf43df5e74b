"""The lines of a failed test's report."""

from kcli.cluster.failure_report import MAX_REQUESTS, request_lines, warning_lines
from kcli.cluster.recorded_request import RecordedRequest


def produce(second, error, partition="orders-0"):
    return RecordedRequest(
        time_ns=second * 10**9,
        node=0,
        client_id="shop",
        client_address=f"127.0.0.1:{40_000 + second}",
        principal="User:ANONYMOUS",
        api="Produce",
        version=10,
        fields={"timeout_ms": second},
        error_rows={error: [partition]},
        outcome="answered",
        faults=[],
        duration_ms=second,
    )


def test_repeated_failed_requests_are_collapsed_into_one_counted_line() -> None:
    cause = produce(0, "NOT_LEADER_OR_FOLLOWER")
    retries = [produce(second, "NOT_ENOUGH_REPLICAS") for second in range(1, 149)]
    assert request_lines([cause, *retries]) == [str(cause), f"148 times: {retries[0]}"]


def test_long_request_list_is_shortened_to_the_first_and_the_last_lines() -> None:
    requests = [produce(number, "NOT_ENOUGH_REPLICAS", f"orders-{number}") for number in range(MAX_REQUESTS + 5)]
    assert request_lines(requests) == [str(requests[0]), "... 5 more lines ...", *map(str, requests[6:])]


def test_warnings_that_differ_only_in_their_time_are_folded_with_their_tracebacks() -> None:
    log = [
        "[10:00:01] INFO node 0 is ready",
        "[10:00:02] ERROR Produce failed",
        "KeyError: 1",
        "[10:00:03] WARNING closed the connection",
        "[10:00:04] ERROR Produce failed",
        "KeyError: 1",
        "[10:00:05] ERROR Produce failed",
        "KeyError: 2",
        "[10:00:06] INFO node 0 stops",
        "The disk is full.",
    ]
    assert warning_lines(log) == [
        "2 times: [10:00:02] ERROR Produce failed",
        "KeyError: 1",
        "[10:00:03] WARNING closed the connection",
        "[10:00:05] ERROR Produce failed",
        "KeyError: 2",
        "The disk is full.",
    ]
