"""ssl.cipher.suites: converts Java's names of cipher suites to those of OpenSSL.

`TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384`, of TLS 1.2, is ECDHE-RSA-AES256-GCM-SHA384 in OpenSSL. The suites of TLS 1.3
have the same names in both. Python before 3.15 can only enable all of these or none.
"""

import re
import ssl

from kcli_security.security_error import SecurityError

OF_TLS_1_3 = frozenset(("TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256", "TLS_AES_128_GCM_SHA256"))
CONFIG = "ssl.cipher.suites"


def choose(context: ssl.SSLContext, text: str) -> None:
    """Enable the cipher suites in a comma-separated list. Raises SecurityError."""
    names = [name.strip() for name in text.split(",") if name.strip()]
    tls_1_3 = {name for name in names if name in OF_TLS_1_3}
    tls_1_2 = [name for name in names if name not in OF_TLS_1_3]
    if not names:
        return
    if not tls_1_3:
        context.maximum_version = ssl.TLSVersion.TLSv1_2
    elif hasattr(context, "set_ciphersuites"):
        context.set_ciphersuites(":".join(name for name in names if name in tls_1_3))
    elif tls_1_3 != OF_TLS_1_3:
        raise SecurityError(
            f"{CONFIG} lists only some TLS 1.3 cipher suites, but this Python can only enable all of them or none",
            f"List all: {','.join(sorted(OF_TLS_1_3))}; or none.",
        )
    if not tls_1_2:
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        return
    try:
        context.set_ciphers(":".join(map(_openssl, tls_1_2)))
    except ssl.SSLError as error:
        raise SecurityError(
            f"{CONFIG}: OpenSSL supports none of {', '.join(tls_1_2)}", "See: openssl ciphers -stdname"
        ) from error


def _openssl(name: str) -> str:
    exchange, _, rest = name.removeprefix("TLS_").removeprefix("SSL_").partition("_WITH_")
    rest = re.sub(r"^(AES|ARIA|CAMELLIA)_(\d+)", r"\1\2", rest).replace("_CBC", "")
    rest = rest.replace("CHACHA20_POLY1305_SHA256", "CHACHA20_POLY1305")
    return "-".join(filter(None, ("" if exchange == "RSA" else exchange, rest))).replace("_", "-")
