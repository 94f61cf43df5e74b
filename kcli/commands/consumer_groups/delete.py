"""kcli consumer-groups --delete, --delete-offsets."""

from collections.abc import Mapping, Sequence

from kcli.changes.execution import NoPrompt, execute_change
from kcli.changes.resources import Errors
from kcli.client.admin import Admin
from kcli.client.model.groups import DEAD, EMPTY
from kcli.command_line.confirmation import Prompt
from kcli.errors import BrokerError
from kcli.groups import delete_committed, lookup
from kcli.groups.changes import GroupDeletion
from kcli.groups.delete import GroupRemoval
from kcli.groups.options import DeleteOffsetsRequest, DeleteRequest
from kcli.presentation import Presentation
from kcli.report import Report
from kcli_protocol.errors import ErrorCode


class ConsumerGroupRemoval(GroupRemoval):
    def choose_groups(self) -> Sequence[str]:
        return lookup.choose_groups(self.admin, self.request.group, self.failed, all_groups=self.request.all_groups)

    def dry_run(self) -> Report:
        # Brokers delete only groups that exist and have no members.
        for name, group in (self.admin.describe_groups(self.names) if self.names else {}).items():
            if isinstance(group, BrokerError):
                self.failed[name] = group
            elif group.state != EMPTY:
                code = ErrorCode.GROUP_ID_NOT_FOUND if group.state == DEAD else ErrorCode.NON_EMPTY_GROUP
                self.failed[name] = BrokerError(code)
        return self.dry_run_report()

    def delete(self, prompt: Prompt) -> Errors[str]:
        change = GroupDeletion(self.admin, self.admin.delete_groups).plan(self.names)
        return execute_change(change, prompt if self.request.all_groups else NoPrompt.NO_LOSS)

    def data(self, rejections: Mapping[str, BrokerError]) -> dict[str, object]:
        failed = [{"group": name, "error": error.name, "message": error.message} for name, error in rejections.items()]
        return {"failed": failed}


def delete_groups(admin: Admin, request: DeleteRequest, presentation: Presentation) -> Report:
    return ConsumerGroupRemoval(admin, request).run(presentation)


def delete_offsets(admin: Admin, request: DeleteOffsetsRequest, presentation: Presentation) -> Report:
    (name,) = request.group
    partitions, missing = delete_committed.partitions_of_topics(admin, request.topic)
    return delete_committed.delete_offsets(admin, name, partitions, missing, dry_run=request.dry_run)
