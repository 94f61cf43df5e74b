"""ACLs in a manifest. A resource is a principal, such as User:billing.

Each of its ACLs is a field: a sentence such as "read orders.*", with the value GRANTED.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from typing import ClassVar

from kcli.access.plan.principals import address
from kcli.client.admin import Admin
from kcli.client.model.acls import EVERY, OPERATIONS, Acl, AclRemoval
from kcli.errors import BrokerError
from kcli.manifests.kinds.kind import Batch, Kind, Query, Rejections
from kcli.manifests.model import ACLS, GRANTED, USERS, Node, Path, Severity, Step, Values
from kcli.manifests.notation import acl_sentences, names
from kcli.manifests.notation.node_reader import NodeReader

ACCOUNT_NUMBER = re.compile("User:[0-9]+")


class Acls(Kind):
    section = ACLS
    noun = "acl"
    scope_keys = (USERS,)
    activities: ClassVar = {
        Step.DENY: "Adding DENY ACLs",
        Step.GRANT: "Granting access",
        Step.REVOKE: "Revoking access",
        Step.REMOVE_DENIALS: "Removing DENY ACLs",
    }
    fields_are_added = True

    def name_of(self, key: str) -> str:
        """Return the principal for a manifest key. A key without a principal type is a user name."""
        return key if ":" in key else names.USER_TYPE + key

    def key_of(self, name: str) -> str:
        return names.principal_key(name)

    def count(self, resources: Collection[Collection[str]]) -> tuple[int, str]:
        return sum(map(len, resources)), "ACL"

    def owner(self, name: str) -> tuple[str, str]:
        return USERS, name.removeprefix(names.USER_TYPE)

    def read_file(self, reader: NodeReader, node: Node, path: Path) -> Values:
        sentences = {}
        for text, item in reader.texts(node, path):
            try:
                for acl in acl_sentences.parse(path[-1], text):
                    sentences[acl_sentences.sentence_of(acl)] = GRANTED
                    if reason := _why_useless(acl):
                        reader.report(item, path, f"'{text}' has no effect: {reason}", Severity.WARNING)
            except ValueError as error:
                reader.report(item, path, str(error))
        return sentences

    def read_cluster(self, admin: Admin, query: Query) -> Mapping[str, Values]:
        sentences = dict[str, dict[str, str]]()
        for acl in _with_spellings(admin, admin.describe_acls(), query.names):
            if acl_sentences.is_expressible(acl):
                sentences.setdefault(acl.entry.principal, {})[acl_sentences.sentence_of(acl)] = GRANTED
            else:
                query.omitted.append(
                    f"{acl.entry.principal} has an ACL for {acl.pattern.name} that kcli does not support"
                )
        return sentences

    def step(self, field: str, old: str | None, new: str | None) -> Step:
        if acl_sentences.is_denial(field):
            return Step.REMOVE_DENIALS if new is None else Step.DENY
        return Step.REVOKE if new is None else Step.GRANT

    def send(self, admin: Admin, batch: Batch) -> Rejections:
        acls = {
            acl: (change, sentence)
            for change in batch.changes
            for sentence in change.new
            for acl in acl_sentences.parse(change.resource.name, sentence)
        }
        responses: Sequence[object]
        if batch.step in (Step.DENY, Step.GRANT):
            created = admin.create_acls(acls)
            responses = [created[acl] for acl in acls]
        else:
            deleted = admin.delete_acls([AclRemoval(*acl) for acl in acls])
            responses = [deleted[AclRemoval(*acl)] for acl in acls]
        return [
            (change.part([sentence]), response)
            for (change, sentence), response in zip(acls.values(), responses, strict=True)
            if isinstance(response, BrokerError)
        ]


def _with_spellings(admin: Admin, acls: Sequence[Acl], principals: Collection[str]) -> Sequence[Acl]:
    """Return all ACLs, with `principals` spelled as in the manifest.

    Confluent Cloud reports an account by its number, unless the request specifies its name.
    """
    listed = dict[str, set[Acl]]()
    for acl in acls:
        listed.setdefault(acl.entry.principal, set()).add(acl)
    numbers = [name for name in listed if ACCOUNT_NUMBER.fullmatch(name) and name not in principals]
    for principal in [name for name in principals if name not in listed] if numbers else ():
        listed[principal] = {*admin.describe_acls(None, principal)}
        # Otherwise --prune would revoke the same ACLs under the number.
        for number in numbers:
            renamed = {Acl(acl.pattern, acl.entry._replace(principal=number)) for acl in listed[principal]}
            if listed.get(number) == renamed:
                del listed[number]
    return sorted(acl for acls_of_principal in listed.values() for acl in acls_of_principal)


def _why_useless(acl: Acl) -> str | None:
    """Return why an ACL can never match a request, or None. Brokers store such ACLs, so an export may contain them."""
    (resource_type, name, _) = acl.pattern
    host = acl.entry.host
    if acl.entry.operation not in ("ALL", *OPERATIONS[resource_type]):
        return f"a {resource_type} has no operation {acl.entry.operation}"
    if resource_type == "TOPIC" and name != EVERY and not re.fullmatch(r"[a-zA-Z0-9._-]+", name):
        return "this is not a valid topic name"
    if host != EVERY and "/" not in host and address(host) != host:
        return f"brokers compare the text of addresses{f': write {address(host)}' if address(host) else ', not names'}"
    return None
