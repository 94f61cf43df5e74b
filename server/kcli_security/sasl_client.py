"""The client side of SASL authentication.

Source: RFC 4616 (PLAIN), RFC 5802 (SCRAM), KIP-48 (delegation tokens), KIP-255 (OAUTHBEARER).
"""

from collections.abc import Mapping

from kcli_security import kerberos, oauthbearer, scram
from kcli_security.scram import Conversation
from kcli_security.security_error import SecurityError

MECHANISMS = ("PLAIN", *scram.MECHANISMS, oauthbearer.MECHANISM, kerberos.MECHANISM)


def conversation(mechanism: str, options: Mapping[str, str], configs: Mapping[str, str], host: str) -> Conversation:
    """Return the client side of a SASL exchange, as a generator.

    The generator yields each message to send, and receives each server response through `send`.

    options   the options of the JAAS entry
    configs   for the source of bearer tokens, and for the Kerberos service name. Tokens and tickets are requested while
              the generator runs, which may take a while
    host      the broker's host name
    raises    SecurityError if the username or password is missing; during the exchange, for no token or a bad response
    """
    if mechanism == oauthbearer.MECHANISM:
        return _bearer(options, configs)
    if mechanism == kerberos.MECHANISM:
        return kerberos.client(kerberos.service(configs, options), host, options)
    if "username" not in options or "password" not in options:
        raise SecurityError(
            "sasl.jaas.config has no username and password",
            'For example: sasl.jaas.config=...ScramLoginModule required username="ann" password="secret";',
        )
    user = options["username"]
    password = options["password"]
    if mechanism == "PLAIN":
        return _plain(user, password)
    token = options.get("tokenauth", "").lower() == "true"
    return scram.client(scram.MECHANISMS[mechanism], user, password, _nonce, token=token)


def _plain(user: str, password: str) -> Conversation:
    yield f"\0{user}\0{password}".encode()


def _bearer(options: Mapping[str, str], configs: Mapping[str, str]) -> Conversation:
    from kcli_security import token_sources  # here, as it imports HTTP

    token_sources.token_source(configs, options)  # raises now if a config is wrong

    def exchange() -> Conversation:
        yield from oauthbearer.client(
            token_sources.TOKENS.get(configs, options), token_sources.extensions(configs, options)
        )

    return exchange()


def _nonce() -> str:
    import secrets

    return secrets.token_urlsafe(24)
