"""How many seeds and examples a random test tries: some in `make test`, and many more in `make thorough`."""

import os
import subprocess
from functools import cache
from pathlib import Path

IS_THOROUGH = os.environ.get("THOROUGH") == "1"


def tries(usual: int, *, thorough: int) -> int:
    return thorough if IS_THOROUGH else usual


def seeds(usual: int, *, thorough: int, first: int = 0) -> range:
    return range(first, first + tries(usual, thorough=thorough))


@cache
def seed_of_commit() -> int:
    """A seed that stays the same for a commit, and is new for the next one; 0 outside of a repository."""
    try:
        commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=Path(__file__).parent, text=True)
    except (OSError, subprocess.CalledProcessError):
        return 0
    return int(commit[:7], 16)
