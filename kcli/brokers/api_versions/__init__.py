"""The API versions of nodes, for `kcli broker-api-versions` and `kcli cluster api-versions`."""

from collections.abc import Sequence

from kcli.brokers.api_versions import plan, render
from kcli.brokers.api_versions.apis import Support
from kcli.client.admin import Admin
from kcli.client.model import Broker
from kcli.client.model.results import require
from kcli.errors import Failure, Unreachable
from kcli.report import Report


def report_api_versions(admin: Admin, nodes: Sequence[Broker]) -> Report:
    """Report the API versions of these brokers or controllers. An unreachable node makes the exit code 1."""
    text, supported, failed = "", dict[Broker, list[Support]](), dict[Broker, Failure]()
    versions = admin.api_versions([node.id for node in nodes])
    for node in nodes:
        try:
            supported[node] = list(plan.supports(require(versions[node.id])))
            text += render.broker(node, supported[node])
        except Unreachable as failure:
            failed[node] = failure
            text += render.unreachable(node, failure)
    return Report(text, render.data(supported, failed), failed=bool(failed))
