"""CreateAcls and DeleteAcls; and the filter that DeleteAcls and DescribeAcls use.

Source: KIP-140, KIP-290, KIP-801; the error messages are Kafka's.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from uuid import UUID

from kcli_protocol.acls import CLUSTER_NAME, WILDCARD, Operation, Pattern, Permission, Resource
from kcli_protocol.address_ranges import is_range, parse_range
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.create_acls import AclCreation, AclCreationResult, CreateAclsRequest, CreateAclsResponse
from kcli_protocol.messages.delete_acls import (
    DeleteAclsFilterResult,
    DeleteAclsMatchingAcl,
    DeleteAclsRequest,
    DeleteAclsResponse,
)
from kcli_protocol.values import value_class
from kcli_server.metadata.controller.controller_result import MAX_RECORDS_PER_REQUEST, ControllerResult
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import AccessControlEntryRecord, Record, RemoveAccessControlEntryRecord
from kcli_server.model.features import ACL_RANGES_SINCE, NAMES


@value_class
class AclFilter:
    """The filter of a DescribeAcls or DeleteAcls request. None and ANY match everything."""

    resource: int
    name: str | None
    pattern: int
    principal: str | None
    host: str | None
    operation: int
    permission: int

    def check(self) -> None:
        """Check that all codes of the filter are known. Raises Rejected."""
        for code, enum in (
            (self.resource, Resource),
            (self.pattern, Pattern),
            (self.operation, Operation),
            (self.permission, Permission),
        ):
            if not 0 < code < len(enum):
                raise Rejected(ErrorCode.INVALID_REQUEST, f"The filter has an unknown element: {code}")

    def matches(self, acl: AccessControlEntryRecord) -> bool:
        return (
            self.resource in (Resource.ANY, acl.resource_type)
            and self._matches_name(acl)
            and self.principal in (None, acl.principal)
            and self.host in (None, acl.host)
            and self.operation in (Operation.ANY, acl.operation)
            and self.permission in (Permission.ANY, acl.permission_type)
        )

    def _matches_name(self, acl: AccessControlEntryRecord) -> bool:
        if self.pattern not in (Pattern.ANY, Pattern.MATCH, acl.pattern_type):
            return False
        if self.name is None or self.name == acl.resource_name:
            return True
        if self.pattern != Pattern.MATCH:
            return False
        if acl.pattern_type == Pattern.PREFIXED:
            return self.name.startswith(acl.resource_name)
        return acl.resource_name == WILDCARD


def matching_acls(image: Image, acl_filter: AclFilter) -> Iterator[AccessControlEntryRecord]:
    return filter(acl_filter.matches, image.acls.values())


def check_acl_count(request: CreateAclsRequest) -> None:
    """Check that a request does not create too many ACLs. Raises Rejected."""
    if len(request.creations) > MAX_RECORDS_PER_REQUEST:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"At most {MAX_RECORDS_PER_REQUEST} ACLs can be created at once")


def create_acls(
    image: Image, request: CreateAclsRequest, new_id: Callable[[], UUID]
) -> ControllerResult[CreateAclsResponse]:
    """Add ACLs; each succeeds or fails independently. An ACL that already exists is not added again."""
    check_acl_count(request)
    names = {creation.resource_name for creation in request.creations}
    existing = {replace(acl, id=ZERO_UUID) for acl in image.acls.values() if acl.resource_name in names}
    records, results = list[Record](), list[AclCreationResult]()
    for creation in request.creations:
        try:
            acl = _acl_record(creation)
            _check_host(acl.host, image.metadata_version)
        except Rejected as error:
            results.append(AclCreationResult(error.code, error.message))
            continue
        if acl not in existing:
            existing.add(acl)
            records.append(replace(acl, id=new_id()))
        results.append(AclCreationResult(ErrorCode.NONE, None))
    return ControllerResult(tuple(records), CreateAclsResponse(results=results))


def delete_acls(image: Image, request: DeleteAclsRequest) -> ControllerResult[DeleteAclsResponse]:
    """Delete the ACLs that match the filters. The result of each filter lists the ACLs that it has deleted."""
    deleted: dict[UUID, None] = {}  # an ordered set
    results = []
    by_name: dict[str, list[AccessControlEntryRecord]] = {}  # most filters specify a resource name
    for acl in image.acls.values():
        by_name.setdefault(acl.resource_name, []).append(acl)
    for entry in request.filters:
        acl_filter = AclFilter(
            resource=entry.resource_type_filter,
            name=entry.resource_name_filter,
            pattern=entry.pattern_type_filter,
            principal=entry.principal_filter,
            host=entry.host_filter,
            operation=entry.operation,
            permission=entry.permission_type,
        )
        try:
            acl_filter.check()
        except Rejected as error:
            results.append(DeleteAclsFilterResult(error.code, error.message))
            continue
        has_exact_name = acl_filter.name is not None and acl_filter.pattern != Pattern.MATCH
        candidates = by_name.get(acl_filter.name or "", ()) if has_exact_name else image.acls.values()
        matching = [acl for acl in candidates if acl.id not in deleted and acl_filter.matches(acl)]
        deleted |= dict.fromkeys(acl.id for acl in matching)
        results.append(DeleteAclsFilterResult(ErrorCode.NONE, None, _to_matching_acls(matching)))
    if len(deleted) > MAX_RECORDS_PER_REQUEST:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"At most {MAX_RECORDS_PER_REQUEST} ACLs can be deleted at once")
    return ControllerResult(
        tuple(map(RemoveAccessControlEntryRecord, deleted)), DeleteAclsResponse(filter_results=results)
    )


def _to_matching_acls(acls: Sequence[AccessControlEntryRecord]) -> list[DeleteAclsMatchingAcl]:
    return [
        DeleteAclsMatchingAcl(
            error_code=ErrorCode.NONE,
            error_message=None,
            resource_type=acl.resource_type,
            resource_name=acl.resource_name,
            pattern_type=acl.pattern_type,
            principal=acl.principal,
            host=acl.host,
            operation=acl.operation,
            permission_type=acl.permission_type,
        )
        for acl in acls
    ]


def _acl_record(creation: AclCreation) -> AccessControlEntryRecord:
    """Validate an ACL creation, and return its record, without an id yet. Raises Rejected."""
    for what, code, first, enum in (
        ("resource type", creation.resource_type, Resource.TOPIC, Resource),
        ("pattern type", creation.resource_pattern_type, Pattern.LITERAL, Pattern),
        ("operation", creation.operation, Operation.ALL, Operation),
        ("permission type", creation.permission_type, Permission.DENY, Permission),
    ):
        if not first <= code < len(enum):
            raise Rejected(ErrorCode.INVALID_REQUEST, f"Invalid {what} {code}")
    if not creation.resource_name:
        raise Rejected(ErrorCode.INVALID_REQUEST, "Invalid empty resource name")
    if creation.resource_type == Resource.CLUSTER and creation.resource_name != CLUSTER_NAME:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"The only valid name for the CLUSTER resource is {CLUSTER_NAME}")
    if ":" not in creation.principal:
        raise Rejected(
            ErrorCode.INVALID_REQUEST,
            f"Could not parse principal from `{creation.principal}` (no colon is present separating the principal type "
            "from the principal name)",
        )
    return AccessControlEntryRecord(
        id=ZERO_UUID,
        resource_type=creation.resource_type,
        resource_name=creation.resource_name,
        pattern_type=creation.resource_pattern_type,
        principal=creation.principal,
        host=creation.host,
        operation=creation.operation,
        permission_type=creation.permission_type,
    )


def _check_host(host: str, metadata_version: int) -> None:
    """Check that an ACL's host is not empty, and is a CIDR range only if the cluster supports ranges.

    Raises Rejected.
    """
    if not host:
        raise Rejected(ErrorCode.INVALID_REQUEST, "Host pattern cannot be null or empty")
    if not is_range(host):
        return
    if metadata_version < ACL_RANGES_SINCE:  # older brokers would not match the range, and so ignore a denial
        raise Rejected(
            ErrorCode.UNSUPPORTED_VERSION,
            f"CIDR-based ACL host patterns require metadata version {NAMES[ACL_RANGES_SINCE]} or higher.",
        )
    try:
        parse_range(host)
    except ValueError as error:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"Invalid CIDR notation '{host}': {error}") from error
