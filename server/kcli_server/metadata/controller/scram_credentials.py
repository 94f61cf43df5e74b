"""AlterUserScramCredentials. The controller stores what is needed to verify a password, and never gets the password.

Source: KIP-554, KIP-900; the error messages are Kafka's.
"""

from collections import Counter
from collections.abc import Iterator

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.alter_user_scram_credentials import (
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
    AlterUserScramCredentialsResult,
    ScramCredentialDeletion,
    ScramCredentialUpsertion,
)
from kcli_security import scram
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import Record, RemoveUserScramCredentialRecord, UserScramCredentialRecord

Change = ScramCredentialDeletion | ScramCredentialUpsertion
ALGORITHMS = {number: scram.MECHANISMS[name] for name, number in scram.NUMBERS.items()}


def split_by_user(
    request: AlterUserScramCredentialsRequest, max_users: int
) -> Iterator[AlterUserScramCredentialsRequest]:
    """Split a request into parts with at most `max_users` users. All changes of a user are in the same part."""
    changes: list[Change] = [*request.deletions, *request.upsertions]
    names = list(dict.fromkeys(change.name for change in changes))
    if len(names) <= max_users:
        yield request
        return
    for start in range(0, len(names), max_users):
        part = set(names[start : start + max_users])
        yield AlterUserScramCredentialsRequest(
            [change for change in request.deletions if change.name in part],
            [change for change in request.upsertions if change.name in part],
        )


def alter_scram_credentials(
    image: Image, request: AlterUserScramCredentialsRequest
) -> ControllerResult[AlterUserScramCredentialsResponse]:
    """Set and delete SCRAM credentials. Each user's change succeeds or fails independently."""
    changes: list[Change] = [*request.deletions, *request.upsertions]
    name_counts, by_name = Counter(change.name for change in changes), {change.name: change for change in changes}
    records, results = list[Record](), list[AlterUserScramCredentialsResult]()
    for name, count in name_counts.items():
        try:
            if count > 1:
                raise Rejected(
                    ErrorCode.DUPLICATE_RESOURCE, "A user credential cannot be altered twice in the same request"
                )
            records.append(_credential_record(image, by_name[name]))
            results.append(AlterUserScramCredentialsResult(name, ErrorCode.NONE, None))
        except Rejected as error:
            results.append(AlterUserScramCredentialsResult(name, error.code, error.message))
    return ControllerResult(tuple(records), AlterUserScramCredentialsResponse(results=results))


def _credential_record(image: Image, change: Change) -> Record:
    """Check the update or deletion of a credential, and return its record. Raises Rejected."""
    if not change.name:
        raise Rejected(ErrorCode.UNACCEPTABLE_CREDENTIAL, "Username must not be empty")
    algorithm = ALGORITHMS.get(change.mechanism)
    if algorithm is None:
        raise Rejected(ErrorCode.UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism")
    if isinstance(change, ScramCredentialDeletion):
        if (change.mechanism, change.name) not in image.scram:
            raise Rejected(ErrorCode.RESOURCE_NOT_FOUND, "Attempt to delete a user credential that does not exist")
        return RemoveUserScramCredentialRecord(change.name, change.mechanism)
    if change.iterations < scram.MIN_ITERATIONS:
        raise Rejected(ErrorCode.UNACCEPTABLE_CREDENTIAL, "Too few iterations")
    if change.iterations > scram.MAX_ITERATIONS:
        raise Rejected(ErrorCode.UNACCEPTABLE_CREDENTIAL, "Too many iterations")
    credential = scram.credential(algorithm, change.salt, change.salted_password, change.iterations)
    return UserScramCredentialRecord(
        change.name,
        change.mechanism,
        credential.salt,
        credential.stored_key,
        credential.server_key,
        credential.iterations,
    )
