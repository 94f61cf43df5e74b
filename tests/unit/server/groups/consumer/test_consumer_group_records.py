"""The records of consumer groups, as Apache Kafka reads them."""

from kcli_server.groups.consumer.consumer_group_member import ConsumerGroupMember
from kcli_server.groups.modern_group_records import CONSUMER_TYPES, ClassicMember, MemberKey, Protocol

KEY = MemberKey("g", "m")
MEMBER = ConsumerGroupMember("m", client_id="c", client_host="h", topic_names=("t",), rebalance_timeout_ms=60_000)
# As Apache Kafka 4.3.1 writes it: no instance, no rack, an empty regex, no assignor, and explicitly null classic
# metadata.
BYTES = b"\0\0" + b"\0\0\2c\2h" + b"\2\2t" + b"\1" + b"\0\0\xea\x60" + b"\0" + b"\1\0\1\0"


def test_a_member_record_states_that_the_member_is_not_classic() -> None:
    """Without the explicit null, Apache Kafka treats the member as classic, and removes it when it loads the group."""
    assert CONSUMER_TYPES.entry(KEY, MEMBER.to_member_value()).value == BYTES


def test_a_member_record_without_classic_metadata_is_not_classic() -> None:
    read = CONSUMER_TYPES.read(CONSUMER_TYPES.entry(KEY, None)._replace(value=BYTES[:-4] + b"\0"))
    assert read is not None
    assert read[1] is not None
    assert ConsumerGroupMember("m").with_description(read[1]) == MEMBER


def test_classic_member_protocols_survive_a_record_round_trip() -> None:
    member = ConsumerGroupMember("m", classic_metadata=ClassicMember(45_000, (Protocol("range", b"x"),)))
    read = CONSUMER_TYPES.read(CONSUMER_TYPES.entry(KEY, member.to_member_value()))
    assert read is not None
    assert read[1] is not None
    assert ConsumerGroupMember("m").with_description(read[1]) == member
