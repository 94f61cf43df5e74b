"""A running listener accepts a new certificate only if it has the same names, unless configured otherwise."""

import pytest

from kcli.cluster import certificate_authority
from kcli_security import stores
from kcli_security.security_error import SecurityError
from kcli_server.security import certificate_renewal

OURS = certificate_authority.create("tests")


def chain(name: str, *hosts: str) -> str:
    return stores.certificates(certificate_authority.issue(OURS, name, hosts))


OLD = chain("node", "localhost", "node")


@pytest.mark.parametrize(
    ("new", "configs", "complaint"),
    [
        (chain("node", "node", "localhost"), {}, None),
        (chain("Node", "localhost", "node", "also"), {}, None),
        (
            chain("node", "localhost"),
            {},
            "SubjectAltNames do not match: existing={SAN=[localhost, node]}, new={SAN=[lo",
        ),
        (chain("node"), {"ssl.allow.san.changes": "false"}, "SubjectAltNames do not match"),
        (
            chain("other", "localhost", "node"),
            {},
            "DistinguishedName does not match: existing={DN=CN=node}, new={DN=CN=o",
        ),
        (chain("other", "localhost", "node"), {"ssl.allow.dn.changes": "true"}, None),
        (chain("node", "other"), {"ssl.allow.san.changes": "true"}, None),
        (chain("other", "other"), {"ssl.allow.san.changes": "true"}, "DistinguishedName"),
    ],
)
def test_renewed_listener_certificate_must_keep_its_subject_and_alternative_names(
    new: str, configs: dict[str, str], complaint: str | None
) -> None:
    if complaint is None:
        certificate_renewal.check(OLD, new, configs)
    else:
        with pytest.raises(SecurityError) as rejected:
            certificate_renewal.check(OLD, new, configs)
        assert complaint in rejected.value.message
