import time

import pytest

from kcli.polling import Polling


@pytest.fixture
def pauses(monkeypatch):
    """The durations of all sleeps. Only sleeping advances the clock."""
    durations = []
    monkeypatch.setattr(time, "sleep", durations.append)
    monkeypatch.setattr(time, "monotonic", lambda: sum(durations))
    return durations


def test_true_condition_succeeds_without_a_pause_even_with_a_timeout_of_zero(pauses):
    assert Polling(timeout_s=0, interval_s=1).until(lambda: True)
    assert pauses == []


def test_condition_is_checked_again_after_the_pause_that_passes_the_deadline(pauses):
    assert Polling(timeout_s=3, interval_s=2).until(lambda: len(pauses) == 2)


def test_polling_a_false_condition_runs_the_callback_before_each_sleep_and_times_out(pauses):
    tick_times = []
    polling = Polling(timeout_s=3, interval_s=1, tick=lambda: tick_times.append(time.monotonic()))
    assert not polling.until(lambda: False)
    assert polling.has_timed_out()
    assert pauses == [1, 1, 1]
    assert tick_times == [0, 1, 2]


def test_interval_doubles_up_to_the_maximum(pauses):
    Polling(timeout_s=15, interval_s=1, max_interval_s=5).until(lambda: False)
    assert pauses == [1, 2, 4, 5, 5]
