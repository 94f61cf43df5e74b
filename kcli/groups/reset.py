"""--reset-offsets, for every type of group: plan new offsets, show them, commit them.

Beyond Kafka: at a terminal, the command shows what each partition would skip or read again, and prompts for
confirmation. The previous offsets are saved in the journal, from which `kcli undo` restores them.
"""

from abc import ABC, abstractmethod
from collections.abc import Collection, Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import item_errors
from kcli.command_line import confirmation, prompts
from kcli.command_line.confirmation import Prompt
from kcli.groups import lookup, reset_scope
from kcli.groups.commit_offsets import OffsetChange, Resets, commit_resets, plan_commit, with_log_starts
from kcli.groups.options import ResetRequest
from kcli.groups.plan import offset_files
from kcli.groups.plan import resets as plan
from kcli.groups.render import resets as render
from kcli.groups.reset_scenario import Offsets, Partitions, ResetScenario
from kcli.presentation import Presentation
from kcli.printing import print_message
from kcli.report import Report
from kcli.text.joining import join_lines
from kcli.text.units import count_of


class GroupReset(ABC):
    """One reset. Each of Kafka's tools has a subclass for the rules and the words of its group type.

    committed  the current offsets of the groups that are reset
    failed     what could not be read
    notes      what Kafka's tool prints before its table
    """

    kind: lookup.GroupKind | None = None

    def __init__(self, admin: Admin, request: ResetRequest, presentation: Presentation) -> None:
        self.admin = admin
        self.request = request
        self.presentation = presentation
        self.has_own_view = presentation.is_terminal_view and not request.export
        self.failed: lookup.Failed = {}
        self.notes: list[render.Note] = []
        self.committed: Mapping[str, Offsets] = {}
        self.scenario = ResetScenario(request.scenario)
        self.names = lookup.choose_groups(admin, request.group, self.failed, self.kind, all_groups=request.all_groups)
        self.pinned = reset_scope.PinnedTopics(admin, request)

    def run(self) -> Report:
        resets = self.plan_resets()
        if self.has_own_view or not self.presentation.is_text or prompts.can_ask():
            resets = with_log_starts(self.admin, resets)
        preview = self.preview(resets)
        failures: Sequence[str] = ()
        if self.request.execute:
            prompt = Prompt([*item_errors.error_lines(self.failed), *preview], "Reset these offsets?", self.request.yes)
            resets, failures = self.commit(resets, prompt)
        else:
            self.show_dry_run(preview if any(resets.values()) else ())
        return self.report(resets, preview, (*item_errors.error_lines(self.failed), *failures))

    @abstractmethod
    def read_offsets(self) -> Mapping[str, Offsets]:
        """Return the offsets of the groups that can be reset. Add a note for each other group, or raise Failure."""

    @abstractmethod
    def select_partitions(self) -> Partitions:
        """Return the partitions of each group that the topic options select. Raises Failure."""

    def plan_resets(self) -> Resets:
        offsets_in_file = self.scenario.read_file(self.names)
        self.committed = self.read_offsets()
        if offsets_in_file is None:
            partitions = self.select_partitions()
        else:
            partitions = {name: tuple(offsets_in_file.get(name, ())) for name in self.committed}
            self.notes += [render.no_plan_error(name) for name in self.committed if name not in offsets_in_file]
            if self.request.all_groups:
                self._report_omitted_groups(offsets_in_file.keys() - self.names)
            reset_scope.require_partitions(self.admin, reset_scope.all_partitions(partitions))
        self.pinned.add(reset_scope.all_partitions(partitions))
        new_offsets = self.scenario.offsets(self.admin, partitions, self.committed, self.failed)
        without_record = self.scenario.without_record
        for offsets in new_offsets.values():
            self.notes += [render.no_record_warning(partition) for partition in without_record if partition in offsets]
        return {name: plan.offset_resets(new_offsets[name], offsets) for name, offsets in self.committed.items()}

    def _report_omitted_groups(self, names: Collection[str]) -> None:
        """Add an error for each group of the file that is missing or has another type. Kafka's tool skips its rows."""
        listed = self.admin.list_groups({}) if names else ()
        types = {group.id: group.type for group in listed}
        self.notes += [render.omitted_group_error(name, types.get(name)) for name in sorted(names)]

    def preview(self, resets: Resets) -> list[str]:
        *rows, total = render.reset_preview(resets, as_table=self.has_own_view)
        return [*rows, total + render.same_offsets(resets)]

    def show_dry_run(self, preview: Sequence[str]) -> None:
        """Show the preview to an interactive user: only its total if Kafka's table is visible, too."""
        if prompts.can_ask() and not self.has_own_view:
            is_table_visible = self.presentation.is_terminal and not self.request.export
            confirmation.show_plan(preview[-1:] if is_table_visible else preview)

    def commit(self, resets: Resets, prompt: Prompt) -> tuple[Resets, Sequence[str]]:
        """Confirm and make the resets. Return those that have succeeded, and a line for each error."""
        return commit_resets(self.offset_change(resets), resets, prompt) if any(resets.values()) else (resets, ())

    def offset_change(self, resets: Resets) -> OffsetChange:
        """As with Kafka's tool, no new offset has a leader epoch. So a reset to the same offset repairs a wrong one."""
        is_relative = self.request.scenario.is_relative
        return plan_commit(
            self.admin, resets, self.committed, self.pinned.ids, is_relative=is_relative, keeps_epochs=False
        )

    @abstractmethod
    def table(self, resets: Resets) -> str:
        """Format the new offsets as Kafka's tool does."""

    def data(self, resets: Resets) -> dict[str, object]:
        return {"offsets": render.plan_data(resets)}

    def report(self, resets: Resets, preview: Sequence[str], failures: tuple[str, ...]) -> Report:
        request = self.request
        failed = item_errors.errors_data(self.failed)
        data = {"action": "reset-offsets", "executed": request.execute, **self.data(resets), "failed": failed}
        errors = [note.message for note in self.notes if note.is_error]
        if self.has_own_view:
            return self._terminal_view(resets, preview, Report("", data, (*errors, *failures)))
        has_several = request.all_groups or len(self.names) > 1
        table = offset_files.format_csv(resets, with_group=has_several) if request.export else self.table(resets)
        text = "".join(map(str, self.notes)) + table
        return Report(text, data, failures, failed=bool(errors), text_warnings=tuple(errors))

    def _terminal_view(self, resets: Resets, preview: Sequence[str], report: Report) -> Report:
        """Add the preview to the report, unless the prompt has shown it, and a line for each changed group."""
        counts = {name: len(group_resets) for name, group_resets in resets.items() if group_resets}
        if not counts:
            return report._replace(failures=report.failures or ("There are no offsets to reset: specify --topic.",))
        request = self.request
        lines = [] if request.execute and prompts.can_ask() else [*preview]
        if request.execute:
            lines += [f"Reset group {name} in {count_of(count, 'partition')}." for name, count in counts.items()]
        advice = None if request.execute or request.dry_run else "To reset these offsets, add --execute."
        return report._replace(text=join_lines(lines), advice=advice)

    def warn_of_new_group(self, name: str) -> None:
        """Warn that the reset would create a group. Scripts get the warning only if the name seems mistyped."""
        suggestion = lookup.suggest_group(self.admin, name) if len(self.names) == 1 else None
        if suggestion or self.presentation.is_terminal_view or prompts.can_ask():
            noun = f"{self.kind.name} group" if self.kind else "group"
            print_message(f"There is no {noun} {name} yet. {suggestion or 'A reset with --topic creates it.'}")
