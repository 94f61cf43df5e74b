"""Atomic file replacement."""

import stat
from pathlib import Path

from kcli.files.atomic_writes import replace_file


def test_replace_file_preserves_symlink_and_permissions(tmp_path: Path) -> None:
    target, link = tmp_path / "target", tmp_path / "link"
    target.write_text("old")
    target.chmod(0o640)
    link.symlink_to(target)
    replace_file(str(link), "new")
    assert (link.is_symlink(), target.read_text(), stat.S_IMODE(target.stat().st_mode)) == (True, "new", 0o640)


def test_secret_file_is_owner_only_even_after_an_interrupted_write(tmp_path: Path) -> None:
    path, leftover = tmp_path / "login", tmp_path / "login.tmp"
    leftover.touch(0o644)
    replace_file(str(path), "password", secret=True)
    assert (stat.S_IMODE(path.stat().st_mode), leftover.exists()) == (0o600, False)


def test_line_ends_and_undecodable_bytes_are_written_as_they_were_read(tmp_path: Path) -> None:
    content = b"name=caf\xe9\r\n"
    replace_file(str(tmp_path / "file"), content.decode(errors="surrogateescape"), errors="surrogateescape")
    assert (tmp_path / "file").read_bytes() == content
