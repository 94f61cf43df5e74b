"""The result of checking a token that a client sends by OAUTHBEARER: its owner, or the reason why it is rejected.

The checks are in `token_validators`. That module is only imported if a listener accepts tokens, as it needs
cryptography and HTTP.
"""

from typing import NamedTuple, Protocol


class TokenRejected(Exception):
    """An OAUTHBEARER token is rejected. The exception's message is for the log, `client_message` for the client."""

    def __init__(self, why: str, status: str = "invalid_token", scope: str = "") -> None:
        super().__init__(why)
        self.client_message = f'{{"status":"{status}", "scope":"{scope}"}}' if scope else f'{{"status":"{status}"}}'


class TokenOwner(NamedTuple):
    """The principal name of a token, and the token's expiry time by the wall clock."""

    name: str
    expires_s: float


class TokenValidator(Protocol):
    async def owner(self, token: str, now_s: float) -> TokenOwner:
        """Return the owner of a valid token.

        Raises TokenRejected, or SecurityError if there are no keys to check it.
        """
        ...
