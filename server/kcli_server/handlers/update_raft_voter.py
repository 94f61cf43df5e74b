"""UpdateRaftVoter (key 82): a voter reports its endpoints and supported versions.

Errors: BROKER_NOT_AVAILABLE, DUPLICATE_VOTER, INCONSISTENT_CLUSTER_ID, INVALID_REQUEST, NOT_LEADER_OR_FOLLOWER,
REQUEST_TIMED_OUT, UNSUPPORTED_VERSION, VOTER_NOT_FOUND.
Source: KIP-853.
"""

from kcli_protocol.messages.update_raft_voter import UpdateRaftVoterRequest, UpdateRaftVoterResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: UpdateRaftVoterRequest) -> UpdateRaftVoterResponse:
    response: UpdateRaftVoterResponse = await broker.controller.handle_replica_request(request)
    return response
