"""Send the changes of one step to a cluster in as few requests as possible, or only have them validated."""

from collections.abc import Callable, Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import NewTopic, SettingChange
from kcli.client.model.acls import AclRemoval
from kcli.client.model.quotas import NewScram
from kcli.errors import Refused
from kcli.manifests.cluster_state import config_resource
from kcli.manifests.model import ID, PARTITIONS, REPLICAS, Change, Step
from kcli.manifests.plan import acl_sentences, names

Refusals = list[tuple[Change, Refused]]  # each with the part of a change that was not made
Credentials = Mapping[tuple[str, str], NewScram]  # by user and mechanism


def send(admin: Admin, changes: Sequence[Change], credentials: Credentials) -> Refusals:
    """Make changes of the same step; `replicas` has those of replicas. Raises Failure: their outcome is unknown."""
    step = changes[0].step
    if step in WITH_VALIDATION:
        return WITH_VALIDATION[step](admin, changes, False)
    if step in (Step.DENY, Step.GRANT, Step.REVOKE, Step.REMOVE_DENIALS):
        return _alter_acls(admin, changes)
    if step == Step.DELETE_TOPICS:
        responses = admin.delete_topics([change.resource.name for change in changes])
        return _refusals(changes, [responses[change.resource.name] for change in changes])
    assert step in (Step.SET_PASSWORDS, Step.DELETE_PASSWORDS), step
    return _alter_credentials(admin, changes, credentials)


def validate(admin: Admin, changes: Sequence[Change]) -> Refusals:
    """What the cluster would refuse of changes of the same step, as far as Kafka's protocol lets it tell."""
    request = WITH_VALIDATION.get(changes[0].step)
    return request(admin, changes, True) if request else []


def _refusals(changes: Sequence[Change], responses: Sequence[object]) -> Refusals:
    return [(change, answer) for change, answer in zip(changes, responses, strict=True) if isinstance(answer, Refused)]


def _one_by_one(changes: Sequence[Change], request: Callable[[Change], None]) -> Refusals:
    refusals = Refusals()
    for change in changes:
        try:
            request(change)
        except Refused as refused:
            refusals.append((change, refused))
    return refusals


def _create_topics(admin: Admin, changes: Sequence[Change], validate_only: bool) -> Refusals:
    def new_topic(change: Change) -> NewTopic:
        settings = {name: value for name, value in change.new.items() if value is not None and name != ID}
        partitions, replicas = (
            int(settings.pop(name)) if name in settings else None for name in (PARTITIONS, REPLICAS)
        )
        return NewTopic(change.resource.name, partitions, replicas, configs=settings)

    return _refusals(changes, admin.create_topics([*map(new_topic, changes)], validate_only=validate_only))


def _add_partitions(admin: Admin, changes: Sequence[Change], validate_only: bool) -> Refusals:
    counts = {change.resource.name: int(str(change.new[PARTITIONS])) for change in changes}
    responses = admin.create_partitions(counts, validate_only=validate_only)
    return _refusals(changes, [responses[name] for name in counts])


def _alter_settings(admin: Admin, changes: Sequence[Change], validate_only: bool) -> Refusals:
    settings = {
        config_resource(change.resource): [
            SettingChange(name, value, "delete" if value is None else "set") for name, value in change.new.items()
        ]
        for change in changes
    }
    responses = admin.incremental_alter_configs(settings, validate_only=validate_only)
    return _refusals(changes, [responses[resource] for resource in settings])


def _alter_quotas(admin: Admin, changes: Sequence[Change], validate_only: bool) -> Refusals:
    def alter(change: Change) -> None:
        quotas = {name: None if value is None else float(value) for name, value in change.new.items()}
        admin.alter_client_quotas(names.parse_entity(change.resource.name), quotas, validate_only=validate_only)

    return _one_by_one(changes, alter)


def _upgrade_features(admin: Admin, changes: Sequence[Change], validate_only: bool) -> Refusals:
    (change,) = changes
    levels = {name: int(str(level)) for name, level in change.new.items()}
    responses = admin.update_features(levels, "upgrade", validate_only=validate_only)
    return [(change.part([name]), refused) for name, refused in responses.items() if refused is not None]


def _alter_credentials(admin: Admin, changes: Sequence[Change], credentials: Credentials) -> Refusals:
    """Kafka refuses a request that has the same user twice, even with different mechanisms."""

    def alter(change: Change) -> None:
        user = change.resource.name
        new = [credentials[user, mechanism] for mechanism, iterations in change.new.items() if iterations]
        admin.alter_user_scram_credentials(user, new, () if new else [*change.new])

    return _one_by_one([change.part([mechanism]) for change in changes for mechanism in change.new], alter)


def _alter_acls(admin: Admin, changes: Sequence[Change]) -> Refusals:
    acls = {
        acl: (change, sentence)
        for change in changes
        for sentence in change.new
        for acl in acl_sentences.parse(change.resource.name, sentence)
    }
    responses: Sequence[object]
    if changes[0].step in (Step.DENY, Step.GRANT):
        created = admin.create_acls(acls)
        responses = [created[acl] for acl in acls]
    else:
        deleted = admin.delete_acls([AclRemoval(*acl) for acl in acls])
        responses = [deleted[AclRemoval(*acl)] for acl in acls]
    results = zip(acls.values(), responses, strict=True)
    return [(change.part([text]), response) for (change, text), response in results if isinstance(response, Refused)]


WITH_VALIDATION: Mapping[Step, Callable[[Admin, Sequence[Change], bool], Refusals]] = {
    Step.FEATURES: _upgrade_features,
    Step.BROKER_SETTINGS: _alter_settings,
    Step.CREATE_TOPICS: _create_topics,
    Step.TOPIC_SETTINGS: _alter_settings,
    Step.ADD_PARTITIONS: _add_partitions,
    Step.GROUP_SETTINGS: _alter_settings,
    Step.SET_QUOTAS: _alter_quotas,
    Step.REMOVE_QUOTAS: _alter_quotas,
}
