"""Messages for every error code of the protocol."""

import kafka.errors
import pytest

from kcli import errors
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode


def test_every_code_has_a_message_and_an_exception() -> None:
    assert [code for code in ErrorCode if not (code.words and code.exception)] == [ErrorCode.NONE]
    assert all(code.words.strip() == code.words for code in ErrorCode)


def test_error_code_names_mostly_match_kafka_python() -> None:
    """kafka-python still uses the old names of errors that Kafka renamed."""
    ours = {code.value: code.name for code in ErrorCode}
    theirs = {error.errno: error.message for error in kafka.errors.kafka_errors.values() if error.errno in ours}
    differing = {code for code, name in theirs.items() if name != ours[code]}
    assert len(theirs) > 90
    assert len(differing) < 12


def test_an_error_without_a_message_has_the_message_of_its_code() -> None:
    rejected = BrokerError(3)
    assert (rejected.message, rejected.name) == (
        "This server does not host this topic-partition.",
        "UNKNOWN_TOPIC_OR_PARTITION",
    )


def test_an_unknown_code_is_reported() -> None:
    rejected = BrokerError(9999)
    assert (rejected.message, rejected.name) == ("The server answered with the unknown error code 9999.", "ERROR_9999")
    assert errors.exception_class(9999) == "org.apache.kafka.common.errors.UnknownServerException"


@pytest.mark.parametrize(
    ("code", "name"),
    [
        (36, "org.apache.kafka.common.errors.TopicExistsException"),
        (87, "org.apache.kafka.common.InvalidRecordException"),
    ],
)
def test_java_exceptions_have_their_package(code: int, name: str) -> None:
    assert errors.exception_class(code) == name


def test_long_lists_of_names_are_shortened() -> None:
    assert errors.few_of([]) == ""
    assert errors.few_of(range(5), ",") == "0,1,2,3,4"
    assert errors.few_of([f"orders-{index}" for index in range(1_000_000)]).endswith("orders-4 and 999995 more")
