"""AlterUserScramCredentials (key 51): set and remove the SCRAM credentials of users.

Errors per user: DUPLICATE_RESOURCE, RESOURCE_NOT_FOUND, UNACCEPTABLE_CREDENTIAL, UNSUPPORTED_SASL_MECHANISM; for the
whole request: NOT_CONTROLLER.
Source: KIP-554.
"""

from functools import partial

from kcli_protocol.messages.alter_user_scram_credentials import (
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.metadata.controller import scram_credentials
from kcli_server.request_context import RequestContext

USERS_PER_TURN = 200


async def handle(
    broker: Broker, ctx: RequestContext, request: AlterUserScramCredentialsRequest
) -> AlterUserScramCredentialsResponse:
    responses = await broker.controller.decide_in_turns(
        partial(scram_credentials.alter_scram_credentials, request=sub_request)
        for sub_request in scram_credentials.split_by_user(request, USERS_PER_TURN)
    )
    return AlterUserScramCredentialsResponse(results=[result for response in responses for result in response.results])
