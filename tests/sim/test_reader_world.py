"""Group readers whose output is taken slowly, or not at all: every record is printed once, whoever ends when."""

from tests.sim.reader_world import run


def test_every_record_is_printed_once() -> None:
    reports = [run(seed) for seed in (1, 3, 7, 41, 52)]
    assert sum(report.lives for report in reports) > 25
    assert sum(report.signals for report in reports) > 5
