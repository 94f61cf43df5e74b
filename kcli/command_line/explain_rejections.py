"""--explain: the ACLs whose absence caused authorization errors, as command lines that add them."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

from kcli.access.plan import permissions
from kcli.client.connection import sasl
from kcli.client.model import ANY_TOPIC, INTERNAL_TOPICS
from kcli.client.model.acls import EVERY, AccessQuestion
from kcli.client.transport import request_trace
from kcli.command_line.advice_lines import advice_line
from kcli.command_line.missing_permissions import MissingPermissions
from kcli_protocol import api as protocol
from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import Rejected

UNKNOWN_PRINCIPAL = "User:NAME"
PRINCIPAL_NOTE = (
    f"Replace {UNKNOWN_PRINCIPAL} with the principal that brokers derive from your certificate, token or ticket."
)
UNKNOWN_NAME = "NAME"
TOPIC_NOTE = (
    f"Replace {UNKNOWN_NAME} with a topic that the group consumes; the brokers do not report which one was denied."
)
DENIED = "If this ACL exists, another one denies the operation. To see which:"
NOTHING_REJECTED = (
    "No broker reported a missing permission. Lists omit the resources that you are not allowed to describe."
)


class RejectionListener:
    """A `request_trace.RequestTracer` that collects missing permissions; `lines` explains them."""

    def __init__(self, command: str) -> None:
        self._permissions = MissingPermissions(command)
        # Worker processes add their findings to these.
        self.findings = self._permissions.missing
        self._configs: Mapping[str, str] | None = None
        self.cluster: tuple[str, ...] = ()
        self._assigned: dict[object, tuple[tuple[str, ...], Mapping[str, str]]] = {}

    def on_authentication(self, configs: Mapping[str, str]) -> None:
        self._configs = configs

    def expect_no_membership(self) -> None:
        self._permissions.purposes["GROUP"] = "DESCRIBE"

    def assign(self, findings: Sequence[object], cluster: tuple[str, ...], configs: Mapping[str, str]) -> None:
        self._assigned = dict.fromkeys(findings, (cluster, configs)) | self._assigned

    def on_response(self, api: int, version: int, request: Sequence[Buffer], data: Buffer) -> None:
        try:
            response = protocol.decode_response(api, version, data)
        except Rejected:
            # The client itself reports the invalid response.
            return
        self._permissions.on_response(api, response, lambda: protocol.decode_request(api, version, b"".join(request)))

    def lines(self, *, failed: bool) -> Iterator[str]:
        """Yield the output of --explain: the commands that would add the ACLs that the command was missing.

        Authorization errors for internal topics are included only if the command has `failed`. The permission on all
        topics is included only if nothing else explains the failure, since most commands work with the visible ones.
        """
        if self._configs is None:
            # No broker was reached.
            return
        rights = [right for right in self._permissions.missing if failed or right.name not in INTERNAL_TOPICS]
        missing = [right for right in rights if right.name != ANY_TOPIC] or (rights if failed else [])
        if not missing:
            if failed:
                yield NOTHING_REJECTED
            return
        yield "This ACL is missing:" if len(missing) == 1 else "These ACLs are missing:"
        questions = []
        for right in missing:
            cluster, configs = self._assigned.get(right, (self.cluster, self._configs))
            principal = sasl.principal(configs) or UNKNOWN_PRINCIPAL
            name = EVERY if right.name == ANY_TOPIC else right.name or UNKNOWN_NAME
            questions.append((AccessQuestion(principal, EVERY, right.operation, right.kind, name), cluster))
        for question, cluster in questions:
            yield f"  {advice_line(permissions.allow_command(question), cluster)}"
        yield DENIED
        yield f"  {advice_line(permissions.check_command(questions[0][0]), questions[0][1])}"
        if any(question.principal == UNKNOWN_PRINCIPAL for question, _ in questions):
            yield PRINCIPAL_NOTE
        if any(right.name is None for right in missing):
            yield TOPIC_NOTE


@contextmanager
def collect_rejections(command: str) -> Iterator[RejectionListener]:
    request_trace.tracer = listener = RejectionListener(command)
    try:
        yield listener
    finally:
        request_trace.tracer = None
