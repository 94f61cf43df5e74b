"""Admin calls about client quotas."""

from kcli_protocol.messages.describe_client_quotas import DescribeClientQuotasResponse, EntityData, EntryData, ValueData
from tests.support.fake_brokers.scripted import ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin


def test_describe_client_quotas_orders_user_before_client_id() -> None:
    entry = EntryData(
        [EntityData("client-id", "batch"), EntityData("user", "ann")], [ValueData("producer_byte_rate", 5.0)]
    )
    responses = {"DescribeClientQuotas": DescribeClientQuotasResponse(entries=[entry])}
    with ScriptedBroker(responses) as broker, admin(broker) as client:
        quotas = client.describe_client_quotas({"user": "ann", "client-id": "batch"})
    assert quotas == {(("user", "ann"), ("client-id", "batch")): {"producer_byte_rate": 5.0}}
