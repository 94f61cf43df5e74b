"""The exception for unusable TLS and SASL configs, and for unusable files that they refer to."""


class SecurityError(ValueError):
    """An error whose `message` says what is wrong, and whose `advice` says what the user can do."""

    def __init__(self, message: str, advice: str | None = None) -> None:
        super().__init__(message)
        self.message = message
        self.advice = advice


class ProviderUnavailable(SecurityError):
    """A server that issues credentials does not respond, or has an internal error. A later retry may succeed."""
