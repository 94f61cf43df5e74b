"""DescribeUserScramCredentials (key 50): the SCRAM mechanisms of users, with their iterations.

Errors, per user: DUPLICATE_RESOURCE, RESOURCE_NOT_FOUND.
Source: KIP-554; the error messages are Kafka's.
"""

from collections import Counter

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.describe_user_scram_credentials import (
    CredentialInfo,
    DescribeUserScramCredentialsRequest,
    DescribeUserScramCredentialsResponse,
)
from kcli_protocol.messages.describe_user_scram_credentials import DescribeUserScramCredentialsResult as Result
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext

TWICE = "Cannot describe SCRAM credentials for the same user twice in a single request: {}"
MISSING = "Attempt to describe a user credential that does not exist: {}"


def handle(
    broker: Broker, ctx: RequestContext, request: DescribeUserScramCredentialsRequest
) -> DescribeUserScramCredentialsResponse:
    credentials: dict[str, list[CredentialInfo]] = {}
    for (mechanism, name), credential in sorted(broker.image.scram.items()):
        credentials.setdefault(name, []).append(CredentialInfo(mechanism, credential.iterations))
    requested = Counter([user.name for user in request.users or ()] or credentials.keys())
    results = []
    for name, times in requested.items():
        if times > 1:
            results.append(Result(name, ErrorCode.DUPLICATE_RESOURCE, TWICE.format(name)))
        elif name not in credentials:
            results.append(Result(name, ErrorCode.RESOURCE_NOT_FOUND, MISSING.format(name)))
        else:
            results.append(Result(name, ErrorCode.NONE, None, credentials[name]))
    return DescribeUserScramCredentialsResponse(results=results)
