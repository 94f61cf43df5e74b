"""The warnings of a copy, and the rule by which it asks.

kcli always looks. A possible loss, or a check that it cannot make, needs --yes. A duplicate that it has found needs
--allow-duplicates. On a terminal, the user can confirm both at the prompt instead.
"""

from collections.abc import Sequence

from kcli.client.model import TopicPartition
from kcli.command_line import confirmation
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.copying import journal, plan, related_copies, render
from kcli.copying.clusters import CopyClusters
from kcli.copying.duplicates import DuplicateSearch, Findings
from kcli.copying.journal import CopyState
from kcli.copying.old_records import reject_old_records
from kcli.copying.render import CopyPlan
from kcli.copying.request import CopyRequest
from kcli.copying.tombstones import expired_tombstones
from kcli.errors import ConfigurationError, Failure
from kcli.printing import print_message
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.options import LARGE_BYTES
from kcli.records.ranges.progress import ReadProgressBar


class Risks:
    """Collects the warnings of one run, and asks for a confirmation before the run loses or duplicates records.

    target_ends  the end offsets of the target partitions when they were compared
    """

    def __init__(self, request: CopyRequest, clusters: CopyClusters, bar: ReadProgressBar) -> None:
        self._request = request
        self._clusters = clusters
        self._bar = bar
        self.warnings: list[str] = []
        self._losses: list[str] = []  # the warnings that need a confirmation
        self._duplicates: list[str] = []
        self._is_plan_shown = False
        self.target_ends: dict[TopicPartition, int] = {}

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
            if self._request.yes or line not in (*self._losses, *self._duplicates):
                print_message(line)
        self._is_plan_shown = True

    def look(self, copy_plan: CopyPlan, earlier: CopyState | None, discarded: CopyState | None) -> None:
        """Make the checks that read the records of the copy. Raises Failure.

        discarded  the progress that --restart discards. The target still has the records of those runs
        """
        request = self._request
        target = self._clusters.target
        # Only the real run asks before it reads that much.
        may_read = not request.dry_run or copy_plan.estimate.bytes <= LARGE_BYTES
        if may_read or request.filter.selects_all:  # without a filter, the first old record decides
            reject_old_records(request, self._clusters, copy_plan)
        with request.target.named_in_failures():
            logs = target.resolve(target.partitions(self._clusters.targets.topics))
        self.target_ends = {log.topic_partition: log.end for log in logs}
        if (last_run := earlier or discarded) and any(log.length for log in logs):
            for sentence in expired_tombstones(request, self._clusters, copy_plan, last_run, may_read=may_read):
                self.note_loss(sentence)
        if earlier:
            logs = [journal.after_last_copy(earlier, log) for log in logs]
        for topic in sorted({log.topic for log in logs if log.length}):
            findings = Findings()
            if not request.allows_duplicates or plan.may_be_compacted(self._clusters.target_configs[topic]):
                if may_read:
                    topic_logs = [log for log in logs if log.topic == topic and log.length]
                    findings = self._compare(copy_plan, earlier, topic_logs)
                else:
                    self.warn(render.not_searched(topic, LARGE_BYTES))
            if not (earlier or any(findings)):
                print_message(render.not_empty(topic))

    def _compare(self, copy_plan: CopyPlan, earlier: CopyState | None, logs: Sequence[OffsetRange]) -> Findings:
        """Report what the copy would duplicate or overwrite in these partitions of one target topic."""
        request = self._request
        topic = logs[0].topic
        is_compacted = plan.may_be_compacted(self._clusters.target_configs[topic])
        writes = earlier.round.writes if earlier and earlier.round else {}
        search = DuplicateSearch(
            self._clusters.source,
            self._clusters.target,
            request.target,
            request.filter,
            changes_ids=request.registers_schemas,
            has_journal=earlier is not None,
            rate=request.rate,
            bar=self._bar,
            own_producers=earlier.history.producer_ids if earlier else frozenset(),
            has_moved_groups=bool(earlier and earlier.history.moved_groups),
            unconfirmed={tp: write.records for tp, write in writes.items()},
        )
        ranges = [part for part in copy_plan.ranges if request.names[part.topic] == topic]
        findings = search.search(ranges, logs, is_compacted=is_compacted)
        if request.allows_duplicates:
            findings = findings._replace(has_duplicates=False)
        elif findings.has_duplicates:
            self._duplicates.append(render.has_copies(topic))
            self.warn(render.has_copies(topic))
        elif findings.obstacle:
            # With a journal, only another copy can have written duplicates.
            report = self.warn if earlier else self.note_loss
            report(render.may_have_copies(topic, findings.obstacle))
        if is_compacted and findings.obstacle:
            self.note_loss(render.may_have_newer_values(topic, findings.obstacle))
        elif findings.replaced_keys:
            self.note_loss(render.has_newer_values(topic, findings.replaced_keys))
        return findings

    @property
    def missing_options(self) -> str:
        """The options that the copy still needs to run without a prompt, as a phrase; empty if it has them."""
        options = [render.ALLOW_DUPLICATES] if self._duplicates else []
        if self._losses and not self._request.yes:
            options.append("--yes")
        return " and ".join(options)

    def related_copies(self) -> list[str]:
        """Return lines about the copies on this machine that may have written the duplicates."""
        if not self._duplicates:
            return []
        run_journal = self._clusters.journal(self._clusters.targets.topics)
        return related_copies.advice(run_journal.subject, run_journal.other_subjects())

    def confirm_copy(self) -> None:
        """Ask before a copy that can lose or duplicate records. Raises Failure."""
        if options := self.missing_options:
            losses = () if self._request.yes else self._losses
            lines = [*self._duplicates, *losses, *self.related_copies()]
            advice = f"{NOTHING_CHANGED} {render.how_to_confirm(options)}"
            self._prompt_or_fail(lines, "Copy anyway?", NOTHING_CHANGED, advice, options)

    def confirm_move(self, text: str, declined: str, advice: str) -> None:
        """Ask before the groups move in spite of a loss that has appeared during the copy. Raises Failure.

        declined  what to do after a no
        advice    what to do where kcli cannot ask
        """
        if not self._request.yes:
            self._prompt_or_fail([text], "Move the groups anyway?", declined, advice, "--yes")
            self.warnings.append(text)
        self.warn(text)

    def _prompt_or_fail(self, lines: Sequence[str], question: str, declined: str, advice: str, options: str) -> None:
        """Prompt for what the options have not confirmed. --yes means that nobody is to be asked."""
        prompt = confirmation.required(lines, question, yes=False, where=self._request.target.name)
        if self._request.yes or prompt.lacks_yes:
            raise Failure("\n".join(lines), advice)
        confirmation.confirm(prompt._replace(declined=declined, options=options))
