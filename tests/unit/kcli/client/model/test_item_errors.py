"""Errors of many partitions, groups or brokers are reported in few lines."""

from kcli.client.model import TopicPartition, item_errors
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode


def test_partitions_with_the_same_error_are_reported_as_five_names_and_a_count() -> None:
    failed = {TopicPartition("orders", index): BrokerError(5) for index in range(20_000)} | {
        TopicPartition("gone", 0): BrokerError(3)
    }
    assert item_errors.error_lines(failed) == (
        "orders-0, orders-1, orders-2, orders-3, orders-4 and 19995 more: no leader",
        "gone-0: does not exist",
    )


def test_errors_whose_messages_differ_only_in_the_group_name_are_printed_on_one_line() -> None:
    failed: dict[tuple[str, int] | str, BrokerError] = {
        TopicPartition("t", 0): BrokerError(13, "Broker 2 closed the connection."),
        "g": BrokerError(69, "Group g not found."),
        "h": BrokerError(69, "Group h not found."),
    }
    assert item_errors.error_lines(failed) == ("t-0: Broker 2 closed the connection", "g, h: no such group")
    assert item_errors.errors_data(failed)[1] == {
        "broker": None,
        "group": "g",
        "topic": None,
        "partition": None,
        "error": "GROUP_ID_NOT_FOUND",
        "message": "Group g not found.",
    }


def test_authorization_error_is_printed_without_the_brokers_dump_of_the_request() -> None:
    message = "Request Request(processor={}, listenerName=ListenerName(A), buffer=null) needs DESCRIBE permission."
    failed = {broker: BrokerError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, message.format(broker)) for broker in (1, 2)}
    assert item_errors.error_lines(failed) == ("broker 1, broker 2: The request needs DESCRIBE permission",)
