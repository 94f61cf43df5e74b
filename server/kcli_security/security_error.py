"""The exception for settings of TLS and SASL, and for files in them, that cannot be used."""


class SecurityError(ValueError):
    """An error whose `message` says what is wrong, and whose `advice` says what the user can do."""

    def __init__(self, message: str, advice: str | None = None) -> None:
        super().__init__(message)
        self.message = message
        self.advice = advice


class ProviderUnavailable(SecurityError):
    """A server that issues credentials does not answer, or has an internal problem. Trying again later may help."""
