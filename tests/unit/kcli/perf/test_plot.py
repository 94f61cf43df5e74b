"""The plot's percentile axis gives the tail as much room as the rest."""

from kcli.perf.model import Latencies
from kcli.perf.plot import PERCENTILE_TICKS, percentile_curve


def test_latency_plot_places_each_latency_at_its_percentile_on_the_axis():
    curve = percentile_curve(Latencies([(1000, 9000), (5000, 900), (20_000, 90), (400_000, 10)]))
    assert [(PERCENTILE_TICKS[position], latency_ms) for position, latency_ms in curve] == [
        ("0", 1),
        ("90", 5),
        ("99", 20),
        ("99.9", 400),
        ("99.99", 400),
    ]
