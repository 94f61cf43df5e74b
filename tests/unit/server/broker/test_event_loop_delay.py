import logging

import pytest

from kcli_server.broker.event_loop_delay import EventLoopDelay


@pytest.mark.parametrize(("longest", "level"), [(249, "DEBUG"), (250, "WARNING")])
def test_the_longest_delay_and_the_99th_percentile_are_reported_once_a_minute(
    longest: int, level: str, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.DEBUG)
    loop_delay = EventLoopDelay(now_ms=5)
    for now_ms in range(100):
        loop_delay.note(now_ms / 10, now_ms)
    loop_delay.note(longest, 60_004)
    assert caplog.records == []
    loop_delay.note(0, 60_005)
    loop_delay.note(0, 60_006)
    (warning,) = caplog.records
    assert (warning.levelname, warning.getMessage()) == (
        level,
        f"the event loop was late by up to {longest} ms, 99th percentile 10 ms",
    )
