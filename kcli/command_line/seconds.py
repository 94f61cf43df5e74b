"""An option that takes a number of seconds."""

import math
from typing import Any

import click


class Seconds(click.FloatRange):
    """A finite number: click's own type accepts `nan` and `inf`, too."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        seconds: float = super().convert(value, param, ctx)
        if not math.isfinite(seconds):
            self.fail(f"{value} is not a number of seconds", param, ctx)
        return seconds
