"""Safeguards for --prune: it must not delete what the files lack only by accident, or credentials that are in use."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kcli.client.model.acls import EVERY, AccessQuestion, Acl
from kcli.errors import few_of
from kcli.manifests import kinds
from kcli.manifests.kinds import KINDS, title
from kcli.manifests.model import ACLS, TOPICS, USERS, Change, Gap, Manifest, Node, Plan, Resource, Step
from kcli.manifests.notation import acl_sentences, names
from kcli.manifests.plan.access import AccessChange
from kcli.report import printable
from kcli_protocol.acls import EVERYBODY

MANAGES = "manages"
# The first line of an export. With it, a file that has lost its end differs from one that never had `manages`.
EXPORT_COMMENT = "Exported by kcli. Keep `manages` at the end: a file that is cut off then cannot prune."
MAY_BE_CUT = "`manages` is not at the end of its file, so a truncated file would go undetected. Move it to the end."


class Authentication(NamedTuple):
    """The principal and SASL mechanism with which kcli, or the brokers, authenticate.

    principal  None if only the brokers know it
    mechanism  the SASL mechanism, in uppercase; None if it is unknown
    """

    principal: str | None
    mechanism: str | None = None


def gaps_of(file: str, text: str, documents: Sequence[Node]) -> Iterator[Gap]:
    """Yield each sign that a manifest file is incomplete, such as an empty file or a section without a value."""
    roots = [document.value for document in documents if isinstance(document.value, dict)]
    if not documents:
        yield Gap(f"{file} is empty. Restore it, or remove it.")
    elif is_truncated_export(text, documents):
        yield Gap(f"{file} is an export that has lost `manages`. If it is complete, remove its first line.")
    for root in roots:
        for section in filter(root.__contains__, KINDS):
            if root[section].value is None:
                message = (
                    f"{file}, line {root[section].line}: {section} has no value. For an empty section, write {{}}."
                )
                # After the last key of a file, other sections may be missing, too.
                yield Gap(message, None if section == [*root][-1] else section)


def is_truncated_export(text: str, documents: Sequence[Node]) -> bool:
    """Whether a file contains an export that lacks its final `manages` section."""
    endings = sum(isinstance(document.value, dict) and MANAGES in document.value for document in documents)
    return text.count(f"# {EXPORT_COMMENT}") > endings


def with_safeguards(plan: Plan, manifest: Manifest, own: Authentication, brokers: Authentication) -> Plan:
    """Return the --prune plan with a rejection added for each unsafe deletion.

    A deletion is unsafe if it looks accidental, or would lock out kcli or the brokers.
    """
    removals = [change for change in plan.changes if None in change.new.values()]
    sections = {change.resource.section for change in removals}
    rejections = [gap.message for gap in manifest.gaps if removals and gap.section in (None, *sections)]
    rejections = rejections or [*_emptied_sections(manifest, removals)]
    rejections += _lost_passwords(removals, own, brokers)
    rejections += _lost_permissions(plan, own.principal)
    deletes_topics = any(change.step == Step.DELETE_TOPICS for change in removals)
    notes = (MAY_BE_CUT,) if deletes_topics and not manifest.ends_with_scope else ()
    return plan._replace(rejections=(*plan.rejections, *map(printable, rejections)), notes=(*plan.notes, *notes))


def _emptied_sections(manifest: Manifest, removals: Sequence[Change]) -> Iterator[str]:
    """Yield a rejection for each section that --prune would empty without an explicit `{}`.

    Only `{}` shows that a section is meant to be empty: no failed write, merge or pipe leaves that behind.
    """
    declared_sections = {resource.section for resource in manifest.resources if not kinds.is_internal(resource)}
    for section in KINDS:
        deleted = {title(change.resource): None for change in removals if change.resource.section == section}
        if not deleted or section in declared_sections:
            continue
        message = f"The files have no {section}, so they may be incomplete: --prune would delete {few_of(deleted)}."
        if section == TOPICS and EVERY in (manifest.scope or {}).get(TOPICS, ()):
            yield f"{message} To delete all topics, use kcli topics delete."
        elif section not in manifest.empty_sections:
            yield f"{message} If there should be none, write {section}: {{}}"


def _lost_passwords(removals: Sequence[Change], own: Authentication, brokers: Authentication) -> Iterator[str]:
    for change in removals:
        user = change.resource.name
        for authentication, who in ((own, "You are authenticated"), (brokers, "The brokers authenticate")):
            is_used = authentication.principal == names.USER_TYPE + user and authentication.mechanism in (
                None,
                *change.new,
            )
            if change.resource.section == USERS and is_used:
                yield f"{who} as {user}, whose password --prune would delete. {_advice(change.resource)}"
                break


def _lost_permissions(plan: Plan, principal: str | None) -> Iterator[str]:
    """Yield a rejection for each revoked ACL that this user or the brokers need, unless another ACL grants the same."""
    revocations = [change for change in plan.changes if change.step == Step.REVOKE]
    if not revocations:
        return
    after = AccessChange(plan.seen, plan.changes).after
    for change in revocations:
        for acl in acl_sentences.acls_of(change.resource.name, change.new):
            need = _who_needs(acl, principal)
            holder = principal if principal and acl.entry.principal == EVERYBODY else acl.entry.principal
            question = AccessQuestion(holder, acl.entry.host, acl.entry.operation, acl.pattern.kind, acl.pattern.name)
            if need and not after.allows(question):
                loss = f"{need} '{acl_sentences.sentence_of(acl)}', which --prune would revoke"
                yield f"{title(change.resource)}: {loss}. {_advice(change.resource)}"
                break


def _who_needs(acl: Acl, principal: str | None) -> str | None:
    """Return the start of a sentence saying that this command or the brokers may need an ACL; None if neither does."""
    on_cluster = acl.entry.operation if acl.pattern.kind == "CLUSTER" else None
    if acl.entry.principal == principal:
        return "your principal has the permission"
    if on_cluster in ("ALL", "CLUSTER_ACTION"):
        return "brokers may need the permission"
    # A user who revokes ACLs has this permission. With a certificate or a token, only the brokers know the principal.
    if on_cluster == "ALTER" and (principal is None or acl.entry.principal == EVERYBODY):
        return "your principal may depend on the permission"
    return None


def _advice(resource: Resource) -> str:
    other_tool = "acls --remove" if resource.section == ACLS else "configs --alter"
    return f"Add it to the files, exclude its user from `manages`, or use kcli {other_tool}."
