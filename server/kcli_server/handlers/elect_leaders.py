"""ElectLeaders (key 43): elect the preferred leaders of partitions, or any leader for partitions without one.

Without a partition list, the request applies to all partitions, and the response omits partitions that need no
election.
Errors: INVALID_REQUEST, NOT_CONTROLLER, POLICY_VIOLATION; per partition: ELECTION_NOT_NEEDED,
ELIGIBLE_LEADERS_NOT_AVAILABLE, PREFERRED_LEADER_NOT_AVAILABLE, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-183, KIP-460 (v1: the type of the election).
"""

from kcli_protocol.messages.elect_leaders import ElectLeadersRequest, ElectLeadersResponse
from kcli_server.active_controller import requested_elections
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: ElectLeadersRequest) -> ElectLeadersResponse:
    return await requested_elections.run_elections(broker.controller, broker.config.static, request)
