from hypothesis import given
from hypothesis import strategies as st

from kcli_server.quotas.quota_keys import CLIENT_ID, IP, USER
from kcli_server.quotas.quota_limits import QuotaLimit, QuotaLimits

KEY = "producer_byte_rate"
ANN, ANYBODY = (USER, "ann"), (USER, None)
BATCH, ANYTHING = (CLIENT_ID, "batch"), (CLIENT_ID, None)
ENTITIES = [(ANN, BATCH), (ANN, ANYTHING), (ANN,), (ANYBODY, BATCH), (ANYBODY, ANYTHING), (ANYBODY,), (BATCH,),
            (ANYTHING,)]  # fmt: skip


def limits(entities):
    return QuotaLimits((entity, {KEY: 1.0 + ENTITIES.index(entity)}) for entity in entities)


def as_kafka(entities, client_id):
    """Find the quota as Kafka does: first the entity whose usage is counted together, then its limit."""
    has = {frozenset(entity) for entity in entities}
    client, together = (CLIENT_ID, client_id), (None, client_id)
    for entity, owner in (
        ((ANN, client), ("ann", client_id)),
        ((ANN, ANYTHING), ("ann", client_id)),
        ((ANN,), ("ann", "")),
        ((ANYBODY, client), ("ann", client_id)),
        ((ANYBODY, ANYTHING), ("ann", client_id)),
        ((ANYBODY,), ("ann", "")),
    ):
        if frozenset(entity) in has:
            together = owner
            break
    user, name = together
    if user and name:
        looked = [(ANN, client), (ANN, ANYTHING), (ANYBODY, client), (ANYBODY, ANYTHING)]
    elif user:
        looked = [(ANN,), (ANYBODY,)]
    else:
        looked = [(client,), (ANYTHING,)] if name else []
    matching = next((entity for entity in looked if frozenset(entity) in has), None)
    return None if matching is None else QuotaLimit(1.0 + ENTITIES.index(matching), (user, name or None))


@given(st.sets(st.sampled_from(ENTITIES)), st.sampled_from(["batch", "other", ""]))
def test_the_most_specific_quota_applies_as_in_kafka(entities, client_id):
    assert limits(entities).client_limit(KEY, "ann", client_id) == as_kafka(entities, client_id)


def test_quotas_of_other_types_are_ignored():
    limits = QuotaLimits([((ANN, BATCH), {"request_percentage": 5.0}), ((BATCH,), {KEY: 7.0})])
    assert limits.client_limit(KEY, "ann", "batch") == QuotaLimit(7.0, (None, "batch"))


def test_an_ip_address_gets_its_own_quota_or_the_default():
    limits = QuotaLimits([(((IP, "10.0.0.1"),), {"connection_creation_rate": 5.0}), (((IP, None),), {"x": 1.0})])
    assert limits.address_limit("connection_creation_rate", "10.0.0.1") == 5
    assert limits.address_limit("connection_creation_rate", "10.0.0.2") is None
    assert limits.address_limit("x", "10.0.0.1") == 1
