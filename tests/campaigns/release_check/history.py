"""The commits at which a part has passed since it last failed, for `make release-check SINCE=COMMIT`."""

import json
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple


class Pass(NamedTuple):
    """A pass of a part. Its commit is None if the checkout was not clean."""

    fingerprint: str
    invocation: str
    commit: str | None


class History:
    def __init__(self, file: Path) -> None:
        self._file = file
        self.passes = [Pass(*row) for row in json.loads(file.read_text())] if file.exists() else []
        # The fingerprints with which the part has failed, and the commits before those failures.
        self._cancelled_file = file.with_suffix(".cancelled")
        self._cancelled = set(self._cancelled_file.read_text().split() if self._cancelled_file.exists() else ())

    def add(self, new_pass: Pass) -> None:
        self._file.parent.mkdir(exist_ok=True)
        self._file.write_text(json.dumps([*dict.fromkeys([*self.passes, new_pass])]))

    def add_failure(self, fingerprint: str, earlier_commits: Sequence[str]) -> None:
        """Forget all passes. One that is repeated at an earlier commit says nothing about the code that has failed."""
        self._file.parent.mkdir(exist_ok=True)
        self._cancelled_file.write_text("\n".join({*self._cancelled, fingerprint, *earlier_commits}))
        self._file.unlink(missing_ok=True)

    def find(self, fingerprint: str, invocation: str, commits: Sequence[str]) -> str | None:
        """Return the first of these commits at which the part has passed when it was started in the same way.

        No pass stands in for inputs with which the part has failed, even if their commit was rewritten.
        """
        if fingerprint in self._cancelled:
            return None
        passed_commits = {earlier.commit for earlier in self.passes if earlier.invocation == invocation}
        passed_commits -= self._cancelled
        return next((commit for commit in commits if commit in passed_commits), None)


def clean_commit(root: Path) -> str | None:
    """Return HEAD, or None if the checkout differs from it."""
    has_changes = _git(root, "status", "--porcelain", "--untracked-files=normal")
    return None if has_changes else _git(root, "rev-parse", "HEAD")[0]


def commits_before(root: Path) -> list[str]:
    """Return the ancestors of HEAD, and HEAD itself if the checkout has changes."""
    commits = _git(root, "rev-list", "--ignore-missing", "HEAD", "--")
    return commits[1:] if clean_commit(root) else commits


def commits_since(root: Path, revision: str) -> list[str]:
    """Return the commits from HEAD back to `revision`, or none if that is neither HEAD nor one of its ancestors."""
    is_ancestor = ["git", "merge-base", "--is-ancestor", "--end-of-options", revision, "HEAD"]
    if subprocess.run(is_ancestor, cwd=root, capture_output=True, check=False).returncode:
        return []
    [first] = _git(root, "rev-list", "--max-count=1", revision, "--")
    return [*_git(root, "rev-list", "--ancestry-path", f"{first}..HEAD"), first]


def _git(root: Path, *arguments: str) -> list[str]:
    return subprocess.check_output(["git", *arguments], cwd=root, text=True, errors="replace").splitlines()
