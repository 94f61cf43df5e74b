"""The errors of the schema registry, with the codes and messages that clients know from Confluent's registry."""

from enum import IntEnum


class Code(IntEnum):
    """A schema registry error code. The first three digits are the HTTP status."""

    BAD_REQUEST = 400
    UNAUTHORIZED = 401
    NO_SUCH_PATH = 404
    METHOD_NOT_ALLOWED = 405
    UNSUPPORTED_MEDIA_TYPE = 415
    UNPROCESSABLE = 422
    FORBIDDEN = 40301
    SUBJECT_NOT_FOUND = 40401
    VERSION_NOT_FOUND = 40402
    SCHEMA_NOT_FOUND = 40403
    SUBJECT_SOFT_DELETED = 40404
    SUBJECT_NOT_SOFT_DELETED = 40405
    VERSION_SOFT_DELETED = 40406
    VERSION_NOT_SOFT_DELETED = 40407
    CONFIG_NOT_SET = 40408
    MODE_NOT_SET = 40409
    INCOMPATIBLE_SCHEMA = 40901
    INVALID_SCHEMA = 42201
    INVALID_VERSION = 42202
    INVALID_COMPATIBILITY = 42203
    INVALID_MODE = 42204
    NOT_PERMITTED = 42205
    REFERENCE_EXISTS = 42206
    INVALID_SUBJECT = 42208
    SCHEMA_TOO_LARGE = 42209
    INVALID_RULE_SET = 42210
    CONTEXT_NOT_EMPTY = 42211
    STORE_ERROR = 50001
    TIMEOUT = 50002

    @property
    def status(self) -> int:
        return int(str(self.value)[:3])


class RegistryError(Exception):
    def __init__(self, code: Code, message: str) -> None:
        super().__init__(message)
        self.code, self.message = code, message


def subject_not_found(subject: str) -> RegistryError:
    return RegistryError(Code.SUBJECT_NOT_FOUND, f"Subject '{subject}' not found.")


def version_not_found(version: int) -> RegistryError:
    return RegistryError(Code.VERSION_NOT_FOUND, f"Version {version} not found.")


def schema_not_found(schema_id: int | str | None = None) -> RegistryError:
    name = "Schema" if schema_id is None else f"Schema {schema_id}"
    return RegistryError(Code.SCHEMA_NOT_FOUND, f"{name} not found")


def schema_too_large() -> RegistryError:
    message = "Register operation failed because schema is too large for max.message.bytes of _schemas"
    return RegistryError(Code.SCHEMA_TOO_LARGE, message)


def reference_exists(subject: str, version: int) -> RegistryError:
    key = f"{{magic=1,keytype=SCHEMA,subject={subject},version={version}}}"
    return RegistryError(Code.REFERENCE_EXISTS, f"One or more references exist to the schema {key}.")
