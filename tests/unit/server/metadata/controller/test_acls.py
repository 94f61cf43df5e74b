"""The hosts of new ACLs. The messages are those of Apache Kafka 4.4.0."""

from uuid import UUID

import pytest

from kcli_protocol.acls import Operation, Pattern, Permission, Resource
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_acls import AclCreation, CreateAclsRequest
from kcli_server.metadata.controller.acls import create_acls
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import FeatureLevelRecord
from kcli_server.model.features import LEVELS, METADATA_VERSION


def create(host: str, metadata_version: str = "4.4-IV1") -> tuple[int, str | None, list[str]]:
    """Create an ACL for `host`. Return the error code, the error message, and the hosts stored afterwards."""
    image = apply_records(Image(), [FeatureLevelRecord(METADATA_VERSION, LEVELS[metadata_version])])
    creation = AclCreation(
        Resource.TOPIC, "orders", Pattern.LITERAL, "User:ann", host, Operation.READ, Permission.ALLOW
    )
    decision = create_acls(image, CreateAclsRequest([creation]), lambda: UUID(int=1))
    (result,) = decision.response.results
    return (
        result.error_code,
        result.error_message,
        [a.host for a in apply_records(image, decision.records).acls.values()],
    )


@pytest.mark.parametrize("host", ["10.0.0.0/8", "10.1.2.3/24", "010.0.0.0/08", "0.0.0.0/0", "2001:DB8::/32", "::/0"])
def test_acl_host_cidr_range_is_stored_verbatim(host: str) -> None:
    assert create(host) == (ErrorCode.NONE, None, [host])


@pytest.mark.parametrize(
    ("host", "reason"),
    [
        ("10.0.0.0/33", "Value [33] not in range [0,32]"),
        ("300.0.0.0/8", "Value [300] not in range [0,255]"),
        ("10.0.0.0/", "Could not parse [10.0.0.0/]"),
        ("10.0.0.0/255.0.0.0", "Could not parse [10.0.0.0/255.0.0.0]"),
        ("localhost/8", "Could not parse [localhost/8]"),
        ("2001:db8::/129", "Could not parse [2001:db8::/129] - prefix length must be between 0 and 128"),
        ("2001:db8::/x", "Could not parse [2001:db8::/x] - invalid prefix length"),
        ("2001:xyz::/32", "Could not parse [2001:xyz::]"),
        ("::ffff:10.0.0.0/104", "Could not parse [::ffff:10.0.0.0] - not an IPv6 address"),
    ],
)
def test_acl_with_an_invalid_cidr_range_is_rejected(host: str, reason: str) -> None:
    assert create(host) == (ErrorCode.INVALID_REQUEST, f"Invalid CIDR notation '{host}': {reason}", [])


def test_acl_cidr_ranges_require_metadata_version_4_4_iv1() -> None:
    message = "CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher."
    assert create("10.0.0.0/8", "4.4-IV0") == (ErrorCode.UNSUPPORTED_VERSION, message, [])
    assert create("10.0.0.1", "4.4-IV0") == (ErrorCode.NONE, None, ["10.0.0.1"])


def test_acl_with_an_empty_host_is_rejected() -> None:
    assert create("") == (ErrorCode.INVALID_REQUEST, "Host pattern cannot be null or empty", [])
