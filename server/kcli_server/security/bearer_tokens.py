"""The result of checking a token that a client sends by OAUTHBEARER: its owner, or the reason why it is refused.

The checks are in `token_validators`. That module is only imported if a listener accepts tokens, as it needs
cryptography and HTTP.
"""

from typing import NamedTuple, Protocol


class TokenRefused(Exception):
    """A token is refused. The text of the exception is for the log, `answer` for the client."""

    def __init__(self, why: str, status: str = "invalid_token", scope: str = "") -> None:
        super().__init__(why)
        self.answer = f'{{"status":"{status}", "scope":"{scope}"}}' if scope else f'{{"status":"{status}"}}'


class TokenOwner(NamedTuple):
    """Whose token it is, and when it expires by the wall clock."""

    name: str
    expires_s: float


class TokenValidator(Protocol):
    async def owner(self, token: str, now_s: float) -> TokenOwner:
        """The owner of a valid token. Raises TokenRefused; SecurityError: there are no keys to check it with."""
        ...
