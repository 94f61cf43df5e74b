"""The warnings of a copy, and the confirmation of those that mean a possible loss or duplicates."""

from collections.abc import Sequence

from kcli.command_line import confirmation
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.copying import journal, plan, related_copies, render
from kcli.copying.clusters import CopyClusters
from kcli.copying.duplicates import DuplicateSearch, Findings
from kcli.copying.journal import CopyState
from kcli.copying.render import CopyPlan
from kcli.copying.request import CopyRequest
from kcli.errors import ConfigurationError, Failure
from kcli.printing import print_message
from kcli.records.ranges.options import LARGE_BYTES
from kcli.records.ranges.progress import ReadProgressBar


class Risks:
    """Collects the warnings of one run, and asks for a confirmation before the run loses or duplicates records."""

    def __init__(self, request: CopyRequest, clusters: CopyClusters, bar: ReadProgressBar) -> None:
        self._request = request
        self._clusters = clusters
        self._bar = bar
        self.warnings: list[str] = []
        self._losses: list[str] = []  # the warnings that need a confirmation
        self._is_plan_shown = False

    def warn(self, text: str) -> None:
        """Record a warning. It is printed with the plan or, if that was already shown, immediately."""
        if text not in self.warnings:
            self.warnings.append(text)
            if self._is_plan_shown:
                print_message(text)

    def note_loss(self, text: str) -> None:
        """Record a warning that needs a confirmation. Raises Failure if it is too late to ask, and --yes is missing."""
        if self._is_plan_shown and not self._request.yes:
            raise ConfigurationError(text, render.stopped_before_loss(is_restart=self._request.restart))
        self._losses.append(text)
        self.warn(text)

    def show_plan(self, lines: Sequence[str]) -> None:
        """Print the plan, and the warnings that no prompt has shown. It is then too late to ask."""
        for line in (*lines, *self.warnings):
            if self._request.yes or line not in self._losses:
                print_message(line)
        self._is_plan_shown = True

    def search_targets(self, copy_plan: CopyPlan, earlier: CopyState | None) -> list[Findings]:
        """Return what the copy would duplicate or overwrite in its targets. Raises Failure.

        A journal rules out duplicates, but other producers may have written newer values since the last copied record.
        """
        request = self._request
        if request.restart:
            return []
        # Only the real run asks before it reads that much.
        may_read = not request.dry_run or copy_plan.estimate.bytes <= LARGE_BYTES
        search = DuplicateSearch(
            self._clusters.source,
            self._clusters.target,
            request.target,
            request.filter,
            changes_ids=request.registers_schemas,
            allows_duplicates=request.allows_duplicates or earlier is not None,
            rate=request.rate,
            bar=self._bar,
            own_producers=earlier.history.producer_ids if earlier else frozenset(),
        )
        with request.target.named_in_failures():
            all_logs = self._clusters.target.resolve(self._clusters.target.partitions(self._clusters.targets.topics))
        if earlier:
            all_logs = [journal.after_last_copy(earlier, log) for log in all_logs]
        all_findings = []
        for topic in sorted({log.topic for log in all_logs if log.length}):
            findings = Findings()
            is_compacted = plan.may_be_compacted(self._clusters.target_configs[topic])
            is_needed = not request.yes and (is_compacted or not search.allows_duplicates)
            if is_needed and may_read:
                logs = [log for log in all_logs if log.topic == topic and log.length]
                ranges = [part for part in copy_plan.ranges if request.names[part.topic] == topic]
                findings = search.search(ranges, logs, is_compacted=is_compacted)
            elif is_needed:
                self.warn(render.not_searched(topic, LARGE_BYTES))
            if not (earlier or any(findings)):
                print_message(render.not_empty(topic))
            all_findings.append(findings)
        return all_findings

    def confirm(self, all_findings: Sequence[Findings]) -> None:
        """Ask before a copy that can lose or duplicate records. Raises Failure."""
        prompt, advice = self.prompt(all_findings)
        if prompt.lines and prompt.lacks_yes:
            raise Failure("\n".join(prompt.lines), f"{NOTHING_CHANGED} {advice}")
        if prompt.lines:
            confirmation.confirm(prompt)

    def prompt(self, all_findings: Sequence[Findings]) -> tuple[confirmation.Prompt, str]:
        """Return the prompt for the copy's risks, which has no lines if there are none, and how to confirm them."""
        request = self._request
        duplicates = [findings.duplicates for findings in all_findings if findings.duplicates]
        losses = [*self._losses, *(findings.newer_values for findings in all_findings if findings.newer_values)]
        lines = [*duplicates, *losses]
        if duplicates:
            run_journal = self._clusters.journal(self._clusters.targets.topics)
            lines += related_copies.advice(run_journal.subject, run_journal.saved_subjects())
        prompt = confirmation.required(lines, "Copy anyway?", request.yes, where=request.target.name)
        return prompt, render.ADD_YES if losses else render.ALLOW_DUPLICATES
