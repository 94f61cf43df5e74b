"""Converts topicctl's topic and ACL files to a manifest."""

from collections.abc import Sequence

from kcli.commands.manifest.plan.conversion import Conversion, Grant, Source
from kcli.manifests.model import PARTITIONS, REPLICAS

ANY_PLACEMENT = "any"


def convert(conversion: Conversion, documents: Sequence[Source]) -> None:
    for document in documents:
        spec = document["spec"]
        if spec["acls"]:
            document.ignore("meta")
            for rule in spec["acls"].rows():
                _grant(conversion, rule)
        elif spec["partitions"] or spec["replicationFactor"]:
            document.ignore("meta")
            _topic(conversion, document)
        else:
            conversion.skip(document, "not a topic or ACLs; use 'kcli context set' for cluster definitions")


def _topic(conversion: Conversion, document: Source) -> None:
    spec = document["spec"]
    fields = {PARTITIONS: spec["partitions"], REPLICAS: spec["replicationFactor"], **spec["settings"].fields()}
    minutes = spec["retentionMinutes"].text("0")
    if minutes != "0":
        duration = "forever" if minutes.startswith("-") else f"{minutes}m"
        fields["retention.ms"] = Source(spec["retentionMinutes"].node._replace(value=duration), "spec.retentionMinutes")
    conversion.topic(document, document["meta"]["name"].text(), fields)
    if spec["placement"]["strategy"].text(ANY_PLACEMENT) != ANY_PLACEMENT:
        conversion.skip(spec["placement"], "a manifest does not place replicas; see 'kcli reassign place'")


def _grant(conversion: Conversion, rule: Source) -> None:
    resource = rule["resource"]
    pattern = resource["type"].text(), resource["name"].text(), resource["patternType"].text("literal")
    grant = Grant(
        rule["operations"].texts(), *pattern, resource["host"].text("*"), resource["permission"].text("allow")
    )
    conversion.grant(rule, resource["principal"].text(), grant)
