"""Converts Strimzi's KafkaTopic and KafkaUser resources to a manifest."""

from collections.abc import Sequence

from kcli.client.model.quotas import USER
from kcli.commands.manifest.plan.conversion import Conversion, Grant, Source, flatten
from kcli.manifests.model import PARTITIONS, REPLICAS


def convert(conversion: Conversion, documents: Sequence[Source]) -> None:
    for kind, resource in flatten(documents):
        name = resource["metadata"]["name"].text()
        spec = resource["spec"]
        resource.ignore("metadata", "status")
        if resource["metadata"]["annotations"]["strimzi.io/managed"].text() == "false":
            conversion.skip(resource, f"{kind} {name} is marked as not managed")
        elif kind == "KafkaTopic":
            fields = {PARTITIONS: spec["partitions"], REPLICAS: spec["replicas"], **spec["config"].fields()}
            conversion.topic(resource, spec["topicName"].text(name), fields)
        elif kind == "KafkaUser" and name:
            _user(conversion, name, spec)
        else:
            conversion.skip(resource, f"{kind or 'a document without a kind'} {name}".rstrip())


def _user(conversion: Conversion, name: str, spec: Source) -> None:
    """Add a KafkaUser's credential, quotas and ACLs. Brokers identify a TLS user by its certificate's subject."""
    authentication = spec["authentication"]["type"].text()
    user = f"CN={name}" if authentication in ("tls", "tls-external") else name
    if authentication == "scram-sha-512":
        conversion.user(user, authentication)
    elif authentication == "tls":
        conversion.skip(spec["authentication"], f"the certificate of {name}: kcli does not issue certificates")
    conversion.quotas(((USER, user),), spec["quotas"].fields())
    spec["authorization"].ignore("type")
    for rule in spec["authorization"]["acls"].rows():
        resource = rule["resource"]
        operations = [*rule["operations"].texts(), *rule["operation"].texts()]
        pattern = resource["type"].text(), resource["name"].text(), resource["patternType"].text("literal")
        grant = Grant(operations, *pattern, rule["host"].text("*"), rule["type"].text("allow"))
        conversion.grant(rule, f"User:{user}", grant)
