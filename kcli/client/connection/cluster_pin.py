"""The id of the cluster that a command works with. Addresses are forwarded and reused, so they do not identify it."""

from kcli.client.connection.routes import Address
from kcli.errors import ClusterChanged


class ClusterPin:
    """Remembers the first cluster id that a broker reports. All clients of a command share it, in any thread.

    stored_advice  what to do about another id, if `cluster_id` is from a context and so must never be replaced
    """

    def __init__(self, cluster_id: str | None = None, stored_advice: str | None = None) -> None:
        self.cluster_id = cluster_id
        self.stored_advice = stored_advice
        # Whether the broker of the latest connection can verify its identity: see `transport/cluster_check.py`.
        self.has_broker_check = False
        self.has_reported_unverified_rule = False
        self.reached_addresses: set[Address] = set()  # a broker has responded there, at least to ApiVersions
        self.has_metadata = False  # a broker has accepted the client's security configs

    def check(self, address: str, reported_id: str | None) -> None:
        """Raise ClusterChanged if the node at `address` belongs to another cluster.

        Some Kafka implementations report no cluster id, and neither do error responses; a missing id passes.
        """
        self.has_metadata = True
        if reported_id and self.cluster_id is None:
            self.cluster_id = reported_id
        if reported_id and self.cluster_id and reported_id != self.cluster_id:
            raise ClusterChanged(address, self.cluster_id, reported_id, self.stored_advice)
