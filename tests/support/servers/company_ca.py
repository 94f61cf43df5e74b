"""A CA that curl and Java accept, but Python's default TLS context does not."""

from cryptography import x509
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding

from kcli.cluster import certificate_authority


def plain_authority() -> certificate_authority.Authority:
    """A CA as `openssl req -x509` makes it: without the extension keyUsage."""
    authority = certificate_authority.create("company")
    complete = x509.load_pem_x509_certificate(authority.certificate.encode())
    validity = complete.not_valid_before_utc, complete.not_valid_after_utc
    extensions = [extension for extension in complete.extensions if not isinstance(extension.value, x509.KeyUsage)]
    builder = x509.CertificateBuilder(
        complete.issuer, complete.subject, complete.public_key(), 1, *validity, extensions
    )
    return authority._replace(certificate=builder.sign(authority.key, SHA256()).public_bytes(Encoding.PEM).decode())
