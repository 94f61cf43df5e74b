"""--delete, for every type of group."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence

from kcli.changes.resources import Errors
from kcli.client.admin import Admin
from kcli.client.model import item_errors
from kcli.client.model.groups import EMPTY
from kcli.command_line import dry_runs
from kcli.command_line.confirmation import Prompt
from kcli.errors import BrokerError, RepeatRejected, exception_class
from kcli.groups import lookup
from kcli.groups.options import DeleteRequest
from kcli.groups.render import groups as render
from kcli.groups.render.groups import DeletionError
from kcli.presentation import Presentation
from kcli.report import Report, printable

LOST_RESPONSE = "A response was lost, so this command may or may not have deleted it."


class GroupRemoval(ABC):
    """One deletion of groups. Each of Kafka's tools has a subclass for the rules and the words of its group type.

    names   the groups whose deletion is requested
    errors  the groups that are not deleted
    failed  what could not be read
    """

    kind: lookup.GroupKind | None = None

    def __init__(self, admin: Admin, request: DeleteRequest) -> None:
        self.admin = admin
        self.request = request
        self.noun = f"{self.kind.name} group" if self.kind else "group"
        self.failed: lookup.Failed = {}
        self.errors: dict[str, DeletionError] = {}
        self.names = self.choose_groups()

    def run(self, presentation: Presentation) -> Report:
        if self.request.dry_run:
            return self.dry_run()
        prompt = Prompt([f"  {name}" for name in self.names], f"Delete these {self.noun}s?", self.request.yes)
        rejections = {name: error for name, error in self.delete(prompt).items() if error}
        for name, error in rejections.items():
            self.errors[name] = DeletionError(exception_class(error.code), error.message)
        deleted = [name for name in self.names if name not in rejections]
        data = {"action": "delete", "deleted": deleted, **self.data(rejections)}
        doubts = {
            name: f"Group {name} does not exist now. {LOST_RESPONSE}"
            for name, error in rejections.items()
            if isinstance(error, RepeatRejected)
        }
        report = Report("", data, (*doubts.values(), *item_errors.error_lines(self.failed)), failed=bool(self.errors))
        if not presentation.is_terminal_view or self.request.delete_all_internal_topics:
            return self.with_kafka_text(report, deleted)
        reasons = [
            f"Group {name} was not deleted. {error.message}"
            for name, error in self.errors.items()
            if name not in doubts
        ]
        text = "".join(f"Deleted group {name}.\n" for name in deleted)
        return report._replace(text=text, failures=(*reasons, *report.failures))

    @abstractmethod
    def choose_groups(self) -> Sequence[str]: ...

    @abstractmethod
    def delete(self, prompt: Prompt) -> Errors[str]:
        """Delete `names`, and return the error of each. Groups that were typed need no prompt."""

    def empty_groups(self, error_of: Callable[[str, str | None], DeletionError]) -> list[str]:
        """Return the requested groups that are listed as empty. `error_of` gets the name and state of any other."""
        states = {group.id: group.state for group in lookup.list_groups(self.admin, self.failed, self.kind)}
        names = states if self.request.all_groups else dict.fromkeys(self.request.group)
        self.errors = {name: error_of(name, states.get(name)) for name in names if states.get(name) != EMPTY}
        return [name for name in names if name not in self.errors]

    def dry_run(self) -> Report:
        return self.dry_run_report()

    def dry_run_report(self, topics: Sequence[str] = (), notes: Sequence[str] = ()) -> Report:
        changes = [f"delete the {self.noun} {printable(name)}" for name in self.names if name not in self.failed]
        changes += [f"delete the topic {topic}" for topic in topics]
        reasons = [error.message for error in self.errors.values()]
        return dry_runs.report(changes, (*notes, *reasons, *item_errors.error_lines(self.failed)))

    def data(self, rejections: Mapping[str, BrokerError]) -> dict[str, object]:
        return {"failed": [{"group": name, "message": error.message} for name, error in self.errors.items()]}

    def with_kafka_text(self, report: Report, deleted: Sequence[str]) -> Report:
        return report._replace(text=render.deleted(deleted, self.errors, self.kind.name if self.kind else "consumer"))
