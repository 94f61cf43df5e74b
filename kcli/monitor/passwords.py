"""The passwords of the monitor's pages: a file has their hashes, and browsers send one with each request (RFC 7617).

A line of the file is `viewer:HASH`, `editor:HASH`, or a hash alone, whose users need the monitor's key for changes.
"""

import asyncio
import base64
import hashlib
import hmac
import os
from typing import NamedTuple

from kcli.errors import ConfigurationError

FORMAT = "scrypt-15-8-1"  # log2 of the cost, the block size, the threads: each guess takes 32 MB and 0.1 s
COST = 1 << 15
BLOCK = 8
THREADS = 1
MEMORY = 64 << 20
SALT_BYTES = 16
MAX_WAITING = 20  # requests whose passwords have not been checked yet
MAX_NAME = 100  # characters
VIEWER = "viewer"
EDITOR = "editor"
BOM = "\ufeff"  # each `>>` of Windows' shells may add one
ADVICE = "Create one with: kcli monitor --hash-password"


class TooManyPasswordChecks(Exception):
    """Too many passwords are waiting to be checked."""


class User(NamedTuple):
    """The name that was typed with a password, and the role of that password if it has one."""

    name: str
    role: str | None


class _Hash(NamedTuple):
    salt: bytes
    digest: bytes


def hash_password(password: str, role: str | None = None) -> str:
    """A line of a password file."""
    salt = os.urandom(SALT_BYTES)
    return ":".join([*([role] if role else []), FORMAT, salt.hex(), _digest(password.encode(), salt).hex()])


class Passwords:
    """Verifies passwords against the hashes of a password file.

    Raises ConfigurationError for lines not from `hash_password`.
    """

    def __init__(self, text: str) -> None:
        self._hashes: dict[str | None, _Hash] = {}
        lines = [
            line.strip()
            for line in text.replace(BOM, "").splitlines()
            if line.strip() and not line.lstrip().startswith("#")
        ]
        for role, password_hash in map(_parse_line, lines or [""]):
            if role in self._hashes:
                raise ConfigurationError(
                    f"The password file has two passwords for the role {role or 'none'}", "Remove the old one."
                )
            self._hashes[role] = password_hash
        # Guesses are checked one after another, so that they cannot overload the monitor.
        self._lock = asyncio.Lock()
        self._waiting = 0
        self._key = os.urandom(32)
        self._known: dict[bytes, str | None] = {}  # the roles of correct passwords that were sent, by a fast digest

    @property
    def roles(self) -> frozenset[str | None]:
        return frozenset(self._hashes)

    async def user(self, header: str) -> User | None:
        """Authenticate an HTTP Basic Authorization header, and return its user.

        Returns None if its password is wrong. Raises TooManyPasswordChecks.
        """
        scheme, _, credentials = header.partition(" ")
        if scheme.lower() != "basic":
            return None
        try:
            name, _, password = base64.b64decode(credentials, validate=True).partition(b":")
        except ValueError:  # not base64, or not ASCII
            return None
        fast_digest = hmac.digest(self._key, password, "sha256")
        if fast_digest not in self._known:
            await self._check_in_turn(password, fast_digest)
        if fast_digest not in self._known:
            return None
        user = User(name.decode(errors="replace").strip()[:MAX_NAME], self._known[fast_digest])
        return user if user.name or user.role != EDITOR else None  # the audit log needs the name

    async def _check_in_turn(self, password: bytes, fast_digest: bytes) -> None:
        if self._waiting >= MAX_WAITING:
            raise TooManyPasswordChecks
        self._waiting += 1
        try:
            async with self._lock:
                # A page sends several requests at once: the first request may have verified the password by now.
                if fast_digest not in self._known:
                    await asyncio.to_thread(self._check, password, fast_digest)
        finally:
            self._waiting -= 1

    def _check(self, password: bytes, fast_digest: bytes) -> None:
        for role in (VIEWER, None, EDITOR):  # a password that two roles share gives the lesser role
            stored = self._hashes.get(role)
            if stored and hmac.compare_digest(_digest(password, stored.salt), stored.digest):
                self._known[fast_digest] = role
                return


def _parse_line(line: str) -> tuple[str | None, _Hash]:
    parts = [part.strip() for part in line.split(":")]
    role = parts.pop(0) if len(parts) == 4 else None
    if role not in (None, VIEWER, EDITOR):
        raise ConfigurationError("The password file has a role other than viewer and editor", f"{ADVICE} --role viewer")
    try:
        format_, salt, digest = parts
        password_hash = _Hash(bytes.fromhex(salt), bytes.fromhex(digest))
    except ValueError:
        raise ConfigurationError("The password file has no valid password hash", ADVICE) from None
    if format_ != FORMAT or not password_hash.digest:
        raise ConfigurationError("The password file has no valid password hash", ADVICE)
    return role, password_hash


def _digest(password: bytes, salt: bytes) -> bytes:
    return hashlib.scrypt(password, salt=salt, n=COST, r=BLOCK, p=THREADS, maxmem=MEMORY)
