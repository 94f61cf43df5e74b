"""A progress bar for reading ranges, with the rate and the time that is left."""

from collections.abc import Callable

from kcli.command_line.progress import INTERVAL_S, ProgressLine
from kcli.records.ranges.offset_range import ReadProgress
from kcli.text.units import count_of, format_bar, format_duration, format_size

# With the text, the line fits into 80 columns.
BAR_WIDTH = 20


def progress_line(progress: ReadProgress, elapsed_s: float) -> str:
    amount = f"{count_of(progress.records, 'record')}, {format_size(round(progress.bytes / elapsed_s))}/s"
    if progress.offsets_read >= progress.offsets:
        return amount
    share = progress.offsets_read / progress.offsets
    time_left = f", {format_duration(elapsed_s / share - elapsed_s)} left" if share else ""
    bar = format_bar(progress.offsets_read, progress.offsets, BAR_WIDTH)
    return f"{bar} {int(100 * share)}%  {amount}{time_left}"


class ReadProgressBar(ProgressLine):
    """A progress bar for reading ranges. It measures the rate from the first call of `update`."""

    _started_s: float | None = None

    def update(self, progress: Callable[[], ReadProgress]) -> None:
        """Redraw the bar if that is due. Cheap to call often: `progress` is called only when the bar is drawn."""
        if self._started_s is None:
            self._started_s = self._clock()
        elif self.is_due() and (elapsed_s := self._clock() - self._started_s) >= INTERVAL_S:
            self.show(progress_line(progress(), elapsed_s))
