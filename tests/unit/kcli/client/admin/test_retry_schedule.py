"""When the retries of a key end."""

import pytest

from kcli.client.admin.retry_schedule import FailedAttempt, RetrySchedule

REJECTED = FailedAttempt(retry_s=10)
TIMED_OUT = FailedAttempt(retry_s=10, is_timeout=True)
CLOSED = FailedAttempt(retry_s=10, is_closed_connection=True)
MISDIRECTED = FailedAttempt(retry_s=0, is_timeout=True, is_misdirected=True)


def fail(schedule, start_s, now_s, **failures):
    return schedule.on_round(failures, start_s=start_s, now_s=now_s, end_of_call_s=60)


def test_the_time_of_a_timeout_begins_with_its_round_and_that_of_a_rejection_after_it():
    schedule = RetrySchedule("abc")
    assert (fail(schedule, 0, 10, a=REJECTED, b=TIMED_OUT), schedule.pending) == (["b"], ["a"])
    assert (fail(schedule, 10, 20, a=REJECTED), schedule.pending) == (["a"], [])


def test_closed_connections_are_retried_while_other_keys_succeed():
    schedule = RetrySchedule("abc")
    fail(schedule, 0, 15, b=CLOSED, c=CLOSED)
    assert (fail(schedule, 15, 30, c=CLOSED), schedule.pending) == ([], ["c"])
    assert (fail(schedule, 30, 45, c=CLOSED), schedule.pending) == (["c"], [])


@pytest.mark.parametrize(("now_s", "pending"), [(59, ["a"]), (60, [])])
def test_a_misdirected_request_is_repeated_until_the_call_ends(now_s, pending):
    schedule = RetrySchedule("a")
    fail(schedule, 0, now_s, a=MISDIRECTED)
    assert schedule.pending == pending


def test_a_replaced_broker_extends_the_time_once():
    schedule = RetrySchedule("a")
    schedule.extend(fail(schedule, 0, 30, a=TIMED_OUT), now_s=30)
    assert (fail(schedule, 30, 39, a=REJECTED), schedule.pending) == ([], ["a"])
    assert (fail(schedule, 39, 40, a=TIMED_OUT), schedule.pending) == ([], [])


def test_pauses_double_up_to_a_second():
    schedule = RetrySchedule("a")
    assert [schedule.take_pause_s() for _ in range(8)] == [0, 0.05, 0.1, 0.2, 0.4, 0.8, 1, 1]
