"""How many seeds and examples a random test tries: some in `make test`, and many more in `make thorough`."""

import os

IS_THOROUGH = os.environ.get("THOROUGH") == "1"
# The same code gets the same result, unless TEST_SEED is set. The nightly run sets it, to try new seeds and examples.
TEST_SEED = int(os.environ.get("TEST_SEED", 0))


def tries(usual: int, *, thorough: int) -> int:
    return thorough if IS_THOROUGH else usual


def seeds(usual: int, *, thorough: int, first: int = 0) -> range:
    return range(first, first + tries(usual, thorough=thorough))
