"""Tables and plots of runs."""

from kcli.commands.perf import render


def test_comparison_shows_measures_differences_and_cautions() -> None:
    rows = [("records/s", 40182.4, 131029.0, 3.2608, 0.566, "faster"), ("latency max, ms", None, 0.125, None, None, "")]
    assert render.comparison(rows, [("acks", "1", "all")], ["Mind the load."], ("a", "b")) == (
        "                      a        b    ratio     noise    second is\n"
        "records/s        40,182  131,029    3.26x  ± 56.6 %       faster\n"
        "latency max, ms       -     0.13        -         -\n"
        "\n"
        "What differs:\n"
        "        a    b\n"
        "acks    1  all\n"
        "\n"
        "Mind the load.\n"
    )


def test_plot_scales_its_height_to_the_maximum_value() -> None:
    lines = render.plot([0.0, 5.0, 10.0], "title", "MB/s").splitlines()
    assert lines[0] == "title"
    assert lines[1] == "     10.00 |  █"
    assert lines[7] == "      5.00 | ██"
    assert lines[12] == "           | ██"
    assert lines[13] == "      MB/s +---"


def test_plot_fits_its_width_with_many_or_no_values() -> None:
    assert max(map(len, render.plot([float(n % 7) for n in range(1000)], "", "x").splitlines())) == 12 + render.WIDTH
    assert render.plot([], "nothing", "x").splitlines()[-1] == "         x +"
    assert render.plot([0.0], "zero", "x").splitlines()[-1] == "         x +-"


def test_bar_lengths_are_proportional_to_their_values() -> None:
    assert (
        render.bars({"p50": 1.0, "max": 2.0}, "Latency") == f"Latency\n  p50  {'█' * 30} 1.00\n  max  {'█' * 60} 2.00\n"
    )
    assert render.bars({}, "none") == "none\n"


def test_a_comparison_fits_the_terminal() -> None:
    rows = [("records/s", 40182.4, 131029.0, 3.2608, None, "too few intervals to say")]
    assert render.comparison(rows, [], [], ("runs/before-the-change.json", "runs/after-the-change.json"), 80) == (
        "first: runs/before-the-change.json\n"
        "second: runs/after-the-change.json\n"
        "\n"
        "             first    second    ratio    noise    second is\n"
        "records/s   40,182   131,029    3.26x        -            ?\n"
        "\n"
        "?: too few intervals to say.\n"
    )
