"""Runs the parts that have no pass for their present inputs, and remembers each new pass."""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from kcli.printing import print_result
from tests.campaigns import smoke
from tests.campaigns.release_check.history import History, Pass, clean_commit, commits_before
from tests.campaigns.release_check.inputs import change_times, fingerprint, invocation
from tests.campaigns.release_check.parts import ReleasePart
from tests.campaigns.smoke import FAILED, PASSED, SKIPPED, Result

NOT_RUN = "not run"
TIMEOUT_S = 90 * 60  # six times what a part should take on an idle machine
INTERRUPTED_EXIT_CODE = 130
# These are quick, and any edit can break them, so a pass at an earlier commit never counts for them.
ALWAYS_CURRENT = ("lint", "docs", "demo")


class Runner:
    def __init__(self, root: Path, accepted_commits: Sequence[str] = ()) -> None:
        """A pass at one of `accepted_commits` counts even if the part's inputs have changed since."""
        self._root = root
        self._accepted_commits = accepted_commits
        self._logs = root / "build" / "release-check"

    def run(self, parts: Mapping[str, ReleasePart]) -> int:
        """Run the parts in order, print a table, and return the exit code."""
        results = {}
        was_interrupted = False
        try:
            for number, (name, part) in enumerate(parts.items(), 1):
                progress = f"[{number}/{len(parts)}] {name}"
                if (pass_file := self._pass_file(part)).exists():
                    print_result(f"{progress}: passed earlier")
                    # The pass holds for this commit too, unless a failure has removed it from the history.
                    if any(earlier.fingerprint == pass_file.name for earlier in self._history(name).passes):
                        self._add_to_history(name, part, pass_file)
                    continue
                if commit := self._accepted_commit(name, part):
                    print_result(f"{progress}: passed at {commit}")
                    continue
                print_result(f"{progress}, about {part.minutes} min: {part.command}")
                result = self._run_part(name, part)
                results[name] = result
                print_result(f"{progress}: {result.status}, {result.seconds:.0f} s, {result.note}")
        except KeyboardInterrupt:
            was_interrupted = True
        missing = Result(NOT_RUN, 0, "interrupted" if was_interrupted else "an input has changed since it passed")
        table = {name: self._final_result(name, part, results.get(name), missing) for name, part in parts.items()}
        smoke.print_summary(table)
        open_names = [name for name, result in table.items() if result.status != PASSED]
        print_result(f"\n{len(table) - len(open_names)} of {len(table)} parts passed. The logs are in {self._logs}.")
        if was_interrupted:
            print_result("To continue, repeat the command.")
            return INTERRUPTED_EXIT_CODE
        if open_names and self._accepted_commits:
            print_result("To run what has not passed, repeat the command.")
        elif open_names:
            print_result(f"To repeat what has not passed: {smoke.make_command('release-check', open_names)}")
        return 1 if open_names else 0

    def _pass_file(self, part: ReleasePart) -> Path:
        return self._logs / "passes" / fingerprint(self._root, part)

    def _history(self, name: str) -> History:
        return History(self._logs / "history" / name)

    def _add_to_history(self, name: str, part: ReleasePart, pass_file: Path) -> None:
        self._history(name).add(Pass(pass_file.name, invocation(part), clean_commit(self._root)))

    def _accepted_commit(self, name: str, part: ReleasePart) -> str | None:
        """Return the short name of the newest accepted commit at which the part has passed."""
        commit = self._history(name).find(fingerprint(self._root, part), invocation(part), self._accepted_commits)
        return commit[:9] if commit and name not in ALWAYS_CURRENT else None

    def _run_part(self, name: str, part: ReleasePart) -> Result:
        times_before = change_times(self._root, part)
        pass_file = self._pass_file(part)
        result = smoke.run_part(name, smoke.Part(part.command, part.requirement), self._logs, TIMEOUT_S)
        if result.status == FAILED:
            self._history(name).add_failure(pass_file.name, commits_before(self._root))
            return result
        if result.status == SKIPPED:
            return result._replace(status=NOT_RUN)
        if skips := [
            line for line in result.skips if not (part.expected_skips and re.search(part.expected_skips, line))
        ]:
            return result._replace(status=NOT_RUN, note=f"it passed only in part: {'; '.join(skips)}")
        if (change_times(self._root, part), self._pass_file(part)) != (times_before, pass_file):
            return result._replace(status=NOT_RUN, note="an input changed while it ran")
        pass_file.parent.mkdir(exist_ok=True)
        pass_file.write_text(f"earlier, in {result.seconds:.0f} s: {result.note}")
        self._add_to_history(name, part, pass_file)
        return result

    def _final_result(self, name: str, part: ReleasePart, result: Result | None, missing: Result) -> Result:
        """Count a pass only if it holds for the checkout as it is now, or for an accepted commit."""
        if result and result.status != PASSED:
            return result
        pass_file = self._pass_file(part)
        if pass_file.exists():
            return result or Result(PASSED, 0, pass_file.read_text())
        commit = self._accepted_commit(name, part)
        return Result(PASSED, 0, f"at {commit}, with other inputs") if commit else missing
