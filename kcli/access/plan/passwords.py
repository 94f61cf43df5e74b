"""Validates new user passwords before they are salted and hashed."""

from kcli.errors import Failure


def new_password(text: str) -> bytes:
    """Encode a new password as UTF-8. Raises Failure if it is empty or blank, or cannot be encoded.

    Brokers only see salted passwords, so Apache Kafka's brokers would accept an empty password.
    """
    if not text.strip():
        raise Failure("Password must not be empty", "Check the variable or the file that it comes from.")
    try:
        return text.encode()
    except UnicodeEncodeError as error:
        raise Failure("The password is not UTF-8 text", "Save the password file as UTF-8.") from error
