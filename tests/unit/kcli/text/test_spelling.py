import pytest

from kcli.text import spelling

OPTIONS = (
    "--bootstrap-server",
    "--topic",
    "--property",
    "--from-latest",
    "--command-config",
    "--timeout-ms",
    "--include",
)


@pytest.mark.parametrize(
    ("word", "meant"),
    [
        ("--bootstrap-sever", "--bootstrap-server"),
        ("-tpoic", "--topic"),
        ("--Topic", "--topic"),
        ("--server", "--bootstrap-server"),  # a substring of the option
        ("--timeout", "--timeout-ms"),
        ("--broker-list", None),  # nothing similar
        ("--whitelist", None),
        ("--x", None),
        ("--", None),
    ],
)
def test_only_similar_words_are_suggested(word: str, meant: str | None) -> None:
    assert spelling.nearest(word, OPTIONS) == meant


TOPICS = ("__consumer_offsets", "Payments", "orders", "orders.eu", "users")


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("ordrs", "orders"),
        ("odrers", "orders"),
        ("ORDERS", "orders"),
        ("orders-eu", "orders.eu"),
        ("payment", "Payments"),
        ("__consumer_offset", "__consumer_offsets"),
        ("clicks", None),
        ("", None),
    ],
)
def test_nearest_topic_is_suggested_for_a_mistyped_name(typed: str, meant: str | None) -> None:
    assert spelling.nearest(typed, TOPICS) == meant
    assert spelling.did_you_mean(typed, TOPICS) == (meant and f"Did you mean {meant}?")


@pytest.mark.parametrize(
    ("typed", "suggestion"),
    [
        ("payments", "Did you mean prod.payments.v1?"),
        ("prod*", "Similar topics: prod.orders.v1, prod.payments.v1"),
        ("audti", "Did you mean audit?"),
        ("audit", None),  # somebody has created it meanwhile
    ],
)
def test_topics_that_contain_a_missing_name_are_suggested(typed: str, suggestion: str | None) -> None:
    assert spelling.similar_topics(typed, ["prod.payments.v1", "prod.orders.v1", "audit"]) == suggestion


def test_spelling_suggestions_compare_only_a_limited_number_of_names() -> None:
    many = [f"x{number}" for number in range(spelling.MAX_COMPARED)]
    assert spelling.nearest("ordrs", [*many[1:], "orders"]) == "orders"
    assert spelling.nearest("ordrs", [*many, "orders"]) is None


def test_non_utf8_arguments_are_detected_and_escaped() -> None:
    word = b"k\xf6ln".decode(errors="surrogateescape")
    assert not spelling.is_text(word)
    assert spelling.escaped(word) == r"'k\xf6ln'"
    assert spelling.is_text("köln")
