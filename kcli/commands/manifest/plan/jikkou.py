"""Converts Jikkou's resources for topics, ACLs and roles, users and quotas to a manifest."""

from collections.abc import Mapping, Sequence

from kcli.client.model.quotas import CLIENT, USER
from kcli.commands.manifest.plan.conversion import Conversion, Grant, Source, flatten, overriding
from kcli.manifests.model import PARTITIONS, REPLICAS
from kcli_security.scram import MECHANISMS

REFERRED_KINDS = ("ConfigMap", "KafkaPrincipalRole")
MARKS = {
    "jikkou.io/delete": "deletion; a manifest leaves it out, and --prune deletes it",
    "jikkou.io/ignore": "ignoring",
}
# The entity parts of each quota type, with the field that holds each part's name; None: the default entity.
QUOTA_ENTITIES: Mapping[str, Mapping[str, str | None]] = {
    "USERS_DEFAULT": {USER: None},
    "USER": {USER: "user"},
    "USER_CLIENT": {USER: "user", CLIENT: "clientId"},
    "USER_ALL_CLIENTS": {USER: "user", CLIENT: None},
    "CLIENTS_DEFAULT": {CLIENT: None},
    "CLIENT": {CLIENT: "clientId"},
}
# The resources that others refer to, by kind and name.
Referred = Mapping[tuple[str, str], Source]


def convert(conversion: Conversion, documents: Sequence[Source]) -> None:
    resources = [(kind, resource["metadata"]["name"].text(), resource) for kind, resource in flatten(documents)]
    referred = {(kind, name): resource for kind, name, resource in resources if kind in REFERRED_KINDS}
    for kind, name, resource in resources:
        spec, annotations = resource["spec"], resource["metadata"]["annotations"]
        resource.ignore("metadata", "status")
        if marks := [text for mark, text in MARKS.items() if annotations[mark].is_true()]:
            conversion.skip(resource, f"{kind} {name} is marked for {marks[0]}")
        elif kind == "KafkaTopic":
            _topic(conversion, name, resource, referred)
        elif kind == "KafkaPrincipalAuthorization":
            roles = _resolve(conversion, spec["roles"], "KafkaPrincipalRole", referred)
            for rule in [rule for owner in (resource, *roles) for rule in owner["spec"]["acls"].rows()]:
                _grant(conversion, name, rule)
        elif kind == "KafkaUser" and name:
            for authentication in spec["authentications"].rows():
                _password(conversion, name, authentication)
        elif kind == "KafkaClientQuota":
            _quota(conversion, spec)
        elif kind not in REFERRED_KINDS:
            conversion.skip(resource, f"{kind or 'a document without a kind'} {name}".rstrip())


def _resolve(conversion: Conversion, references: Source, kind: str, referred: Referred) -> list[Source]:
    for name in references.texts():
        if (kind, name) not in referred:
            conversion.skip(references, f"the {kind} {name} is in none of the files")
    return [referred[kind, name] for name in references.texts() if (kind, name) in referred]


def _topic(conversion: Conversion, name: str, resource: Source, referred: Referred) -> None:
    spec = resource["spec"]
    fields = {PARTITIONS: spec["partitions"], REPLICAS: spec["replicas"], **spec["configs"].fields()}
    for config_map in _resolve(conversion, spec["configMapRefs"], "ConfigMap", referred):
        fields = overriding(fields, config_map["data"].fields())
    conversion.topic(resource, name, fields)


def _grant(conversion: Conversion, principal: str, rule: Source) -> None:
    resource = rule["resource"]
    pattern = resource["type"].text(), resource["pattern"].text(), resource["patternType"].text("LITERAL")
    grant = Grant(rule["operations"].texts(), *pattern, rule["host"].text("*"), rule["type"].text("ALLOW"))
    conversion.grant(rule, principal, grant)


def _password(conversion: Conversion, user: str, authentication: Source) -> None:
    mechanism = authentication["type"].text()
    if mechanism.upper() in MECHANISMS:
        conversion.user(user, mechanism)
    else:
        conversion.skip(authentication, f"the authentication {mechanism}")
    if authentication["password"]:
        conversion.skip(authentication["password"], "the manifest takes it from a variable instead")


def _quota(conversion: Conversion, spec: Source) -> None:
    parts = QUOTA_ENTITIES.get(spec["type"].text().upper(), {})
    entity = tuple((kind, field and spec["entity"][field].text()) for kind, field in parts.items())
    if entity and all(name != "" for _, name in entity):
        conversion.quotas(entity, spec["configs"].fields())
    else:
        conversion.skip(spec, "a quota of an unknown type, or without its user or client")
