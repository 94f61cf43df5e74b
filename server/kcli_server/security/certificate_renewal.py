"""Checks a new certificate for a running listener: it must have the same names as the old one.

Clients compare the names with the host name, so a certificate for another host would lock all of them out.
Source: KIP-226, KIP-978 (configs that permit other names); CertificateEntries of Apache Kafka's SslFactory.
"""

from collections.abc import Mapping

from kcli_security.security_error import SecurityError
from kcli_server.security import certificate_names

SUBJECT, ALTERNATIVES = "ssl.allow.dn.changes", "ssl.allow.san.changes"


def check(old: str, new: str, configs: Mapping[str, str]) -> None:
    """Check that a new certificate has the old one's subject and SANs, unless the configs permit changes.

    Raises SecurityError, with Kafka's messages.

    old, new  certificate chains in PEM, the listener's own certificate first
    """
    if old == new:
        return
    before, after = _subject(old), _subject(new)
    if not _permits(configs, SUBJECT) and before.casefold() != after.casefold():
        raise SecurityError(f"Keystore DistinguishedName does not match: existing={{DN={before}}}, new={{DN={after}}}")
    names, new_names = _alternatives(old), _alternatives(new)
    if not _permits(configs, ALTERNATIVES) and not names <= new_names:
        lists = (f"[{', '.join(sorted(each_names))}]" for each_names in (names, new_names))
        raise SecurityError("Keystore SubjectAltNames do not match: existing={{SAN={}}}, new={{SAN={}}}".format(*lists))


def _permits(configs: Mapping[str, str], name: str) -> bool:
    return configs.get(name, "false").strip().lower() == "true"


def _subject(chain: str) -> str:
    from cryptography import x509
    from cryptography.hazmat.primitives.serialization import Encoding

    return certificate_names.name(x509.load_pem_x509_certificate(chain.encode()).public_bytes(Encoding.DER))


def _alternatives(chain: str) -> frozenset[str]:
    from cryptography import x509

    extensions = x509.load_pem_x509_certificate(chain.encode()).extensions
    try:
        names = extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return frozenset()
    return frozenset(str(getattr(name, "value", name)) for name in names)
