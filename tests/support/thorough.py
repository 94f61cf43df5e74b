"""Which seeds a random test tries: some in `make test`, many more in `make thorough`, and new ones with TEST_SEED."""

import os

IS_THOROUGH = os.environ.get("THOROUGH") == "1"
# The same code gets the same result, unless TEST_SEED is set. The nightly run sets it, to try new seeds and examples.
_SEED_TEXT = os.environ.get("TEST_SEED", "").strip() or "0"
if not _SEED_TEXT.isdecimal():
    raise SystemExit(f"TEST_SEED must be a whole number, such as 7, but is '{_SEED_TEXT}'.")
TEST_SEED = int(_SEED_TEXT)
# No test or campaign has a million seeds, so two values of TEST_SEED share none.
FIRST_SEED = TEST_SEED * 1_000_000


def tries(usual: int, *, thorough: int) -> int:
    return thorough if IS_THOROUGH else usual


def seeds(usual: int, *, thorough: int, first: int = 0) -> range:
    """Return seeds that change with TEST_SEED. A test that needs a particular seed lists it instead."""
    return range(FIRST_SEED + first, FIRST_SEED + first + tries(usual, thorough=thorough))
