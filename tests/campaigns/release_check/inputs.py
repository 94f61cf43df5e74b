"""What the result of a part depends on: files of the checkout, the libraries, the interpreter and some variables."""

import hashlib
import os
import platform
import re
import subprocess
import sys
from functools import cache
from pathlib import Path

from tests.campaigns.release_check.parts import ReleasePart
from tests.support.thorough import TEST_SEED

# A test file is an input only of the parts that run it, since no test file imports another.
TEST_FILE = re.compile(r"tests/(.*/)?test_\w+\.py")
# These are inputs only of the parts that list them. Every other file is an input of every part.
SPECIFIC_FILE = re.compile(
    r"(docs/.*|[^/]*)\.md|\.github/.*|benchmarks/.*|tests/sim/recorded_seeds\.json"
    r"|tests/(browser|campaigns|conformance|containers|golden|hosts|kubernetes|portable)/(?!__init__\.py).*"
)
# The variables that change how Python, pytest or Java run, or what they run.
VARIABLE = re.compile(r"THOROUGH|(PYTEST|HYPOTHESIS|JAVA)_.+|PYTHON(?!UNBUFFERED|DONTWRITEBYTECODE).+")


def is_input(path: str, part: ReleasePart) -> bool:
    if TEST_FILE.fullmatch(path):
        return path.startswith(part.tests)
    return not SPECIFIC_FILE.fullmatch(path) or path.startswith(part.tests + part.reads)


def checkout_files(root: Path) -> list[str]:
    """Return the paths of all files that git does not ignore, whether they are committed or not."""
    listing = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=root)
    return sorted({os.fsdecode(path) for path in listing.split(b"\0") if path})


def change_times(root: Path, part: ReleasePart) -> dict[str, int]:
    """Return when each input file last changed. Unlike a hash, this also reveals an edit that was taken back."""
    paths = [path for path in checkout_files(root) if is_input(path, part)]
    return {path: (root / path).stat().st_ctime_ns for path in paths if (root / path).is_file()}


def fingerprint(root: Path, part: ReleasePart) -> str:
    files = [(path, _file_hash(root / path, time_ns)) for path, time_ns in change_times(root, part).items()]
    # The name of each such directory has the version of its library.
    libraries = sorted({path.name for directory in sys.path for path in Path(directory).glob("*.*-info")})
    interpreter = sys.version, sys.prefix, platform.platform()
    return hashlib.sha256(repr((invocation(part), files, libraries, interpreter)).encode()).hexdigest()


def invocation(part: ReleasePart) -> str:
    """Return a hash of how the part is started, which decides what it checks."""
    variables = sorted((name, value) for name, value in os.environ.items() if VARIABLE.fullmatch(name))
    return hashlib.sha256(repr((part.command, part.expected_skips, TEST_SEED, variables)).encode()).hexdigest()


@cache
def _file_hash(path: Path, change_time_ns: int) -> str:
    """Hash a file's mode and content. The time serves as the key of the cache."""
    return hashlib.sha256(b"%o " % path.stat().st_mode + path.read_bytes()).hexdigest()
