"""What the handler of a request gets and returns.

A handler does not parse schemas itself. It calls `Call.findings`, which raises NeedsExamination unless the results are
known. The caller then has the schemas examined, and runs the handler again, on the state of that later moment.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import NamedTuple

from kcli_server.model.coordination import Entry
from kcli_server.schema_registry.core import subject_names
from kcli_server.schema_registry.core.errors import Code, RegistryError
from kcli_server.schema_registry.core.json_fields import MAX_INT, Fields, parse_int
from kcli_server.schema_registry.core.state import RegistryState
from kcli_server.schema_registry.core.versions import LATEST
from kcli_server.schema_registry.formats.examinations import Examination, Finding


class NeedsExamination(Exception):
    def __init__(self, examinations: Sequence[Examination]) -> None:
        super().__init__()
        self.examinations = examinations


class Decision(NamedTuple):
    """A registry response, and the records that must be committed before it is sent.

    The response is a JSON value, bytes to send as they are, or None for no content.
    """

    response: object
    records: Sequence[Entry] = ()


@dataclass(frozen=True)
class Call:
    """A schema registry request, with the registry state that it is handled on.

    path              the variable parts of the request's path, by name
    known_finding     returns the cached result of an examination, or None if it has yet to run
    max_schema_bytes  the largest record that the `_schemas` topic accepts
    """

    state: RegistryState
    cluster_id: str
    path: Mapping[str, str]
    query: Mapping[str, Sequence[str]]
    body: bytes
    known_finding: Callable[[Examination], Finding | None]
    max_schema_bytes: int = MAX_INT

    def findings(self, examinations: Sequence[Examination]) -> list[Finding]:
        """Return the cached result of each schema operation (validation, rewrite or compatibility check).

        Raises NeedsExamination, listing the operations that have not run yet.
        """
        findings = {examination: self.known_finding(examination) for examination in examinations}
        if missing := [examination for examination, finding in findings.items() if finding is None]:
            raise NeedsExamination(missing)
        return [finding for examination in examinations if (finding := findings[examination]) is not None]

    @property
    def scope(self) -> str:
        """Return the subject or registry context in the request's URL path, or "" if there is none."""
        return subject_names.normalize(self.path.get("subject", ""))

    @property
    def subject(self) -> str:
        """The subject in the path or, if that is an alias, the subject that it stands for."""
        config = self.state.configs.get(self.scope)
        alias = config and config.text("alias")
        return subject_names.relative_to(self.scope, alias) if alias else self.scope

    @property
    def version(self) -> int:
        """The version in the request's path: a number from 1 on, or LATEST. Raises RegistryError."""
        text = self.path["version"]
        number = LATEST if text.strip().lower() == "latest" else parse_int(text)
        if number is None or (number < 1 and number != LATEST):
            raise RegistryError(
                Code.INVALID_VERSION,
                f"The specified version '{text}' is not a valid version id. "
                'Allowed values are between [1, 2^31-1] and the string "latest"',
            )
        return number

    def fields(self) -> Fields:
        """Parse the request's JSON body. Raises RegistryError or Malformed."""
        if not self.body.strip():
            raise RegistryError(Code.UNPROCESSABLE, "The request must have a body")
        return Fields.parse(self.body, "The body")

    def parameter(self, name: str, default: str = "") -> str:
        return next(iter(self.query.get(name, ())), default)

    def flag(self, name: str) -> bool:
        return self.parameter(name).lower() == "true"

    def reject_parameters(self, feature: str, *names: str) -> None:
        """Raise RegistryError if the request uses any of these Confluent parameters of a missing `feature`."""
        for name in names:
            if self.parameter(name):
                raise RegistryError(Code.NOT_PERMITTED, f"This registry has no {feature}: the parameter {name}")

    def page[T](self, items: Iterable[T], max_items: int = MAX_INT) -> list[T]:
        """Return the page of results that the query parameters `offset` and `limit` select. Raises RegistryError."""
        offset, limit = parse_int(self.parameter("offset", "0")), parse_int(self.parameter("limit", "-1"))
        if offset is None or limit is None or offset < 0:
            raise RegistryError(Code.BAD_REQUEST, "offset and limit must be integers, and offset must not be negative")
        return list(islice(items, offset, offset + (limit if 0 < limit <= max_items else max_items)))
