"""Which fast paths a simulated cluster switches off (docs/internals/fast-paths.md)."""

from random import Random

from kcli_server.model.configs.broker_extensions import FAST_PATHS


def switched_off(rng: Random) -> str:
    """A value for `fast.paths.off`: half of the clusters use all fast paths, most of the others switch off one.

    Uses a copy of `rng`, so that the rest of the simulation does not depend on it.
    """
    draws = Random()
    draws.setstate(rng.getstate())
    return "" if draws.random() < 0.5 else ",".join(path for path in FAST_PATHS if draws.random() < 0.4)
