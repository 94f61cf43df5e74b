"""kcli monitor --hash-password in a process without a terminal."""

import hashlib
import subprocess
import sys

import pytest


def hash_password(stdin):
    command = [sys.executable, "-X", "utf8", "-m", "kcli", "monitor", "--hash-password"]
    return subprocess.run(
        command, input=stdin, capture_output=True, errors="surrogateescape", start_new_session=True, check=False
    )


@pytest.mark.parametrize("stdin", ["se same", "se same\r\n", "se same\nse same\n"])
@pytest.mark.long
def test_the_password_is_read_from_standard_input(stdin):
    result = hash_password(stdin)
    assert result.returncode == 0
    assert "Warning" not in result.stderr
    salt, digest = map(bytes.fromhex, result.stdout.split(":")[1:])
    assert digest == hashlib.scrypt(b"se same", salt=salt, n=1 << 15, r=8, p=1, maxmem=1 << 26, dklen=len(digest))


@pytest.mark.parametrize(
    ("stdin", "message"),
    [("\n", "has no password"), ("a\nb\n", "has two different passwords"), ("a\udcff\n", "not valid UTF-8")],
)
def test_a_missing_or_ambiguous_password_is_rejected(stdin, message):
    result = hash_password(stdin)
    assert (result.returncode, result.stdout) == (1, "")
    assert message in result.stderr
