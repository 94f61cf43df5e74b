"""Users may type regular expressions in Java's syntax or in Python's."""

import re

import pytest

from kcli.text.patterns import compile_pattern, match_names

NAMES = ["first", "a.b", "axb", "a-1"]


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(
    ("pattern", "expected"),
    [
        (r"\Qa.b\E", ["a.b"]),
        (r"\p{Alpha}+", ["first", "axb"]),
        ("[a-z&&[^x]]+", ["first"]),
        ("[a-b[x]]+", ["axb"]),
        ("(?<name>f).*", ["first"]),
        (r"(?P<name>f).*\Z", ["first"]),
        ("[a1+--]+", ["a-1"]),
        ("[a&&bx]+", ["axb"]),
        ("a[[.]b", ["a.b"]),
        ("[[:alpha:]]+", []),
    ],
)
def test_pattern_selects_names(pattern: str, expected: list[str]) -> None:
    assert [name for name in NAMES if compile_pattern(pattern).fullmatch(name)] == expected
    assert [name for name in NAMES if compile_pattern(pattern.encode()).fullmatch(name.encode())] == expected


@pytest.mark.parametrize("pattern", ["*", "a(", "[a", "a{99999999999}", "(" * 5000 + ")" * 5000], ids=len)
def test_invalid_pattern_is_an_error(pattern: str) -> None:
    with pytest.raises(re.error):
        compile_pattern(pattern)


@pytest.mark.parametrize(
    ("word", "names", "pattern"),
    [
        ("test", "test", None),
        ("a*b", "a*b", None),
        ("test,shop.orders", "test shop.orders", None),
        ("test*", "test test-payments", "test.*"),
        ("shop.o*", "shop.orders", r"shop\.o.*"),
        ("*-[!0-9]ay?ents", "test-payments", ".*-[^0-9]ay.ents"),
        ("shop.*", "shop.orders shopXorders", "shop.*"),
        ("tes.{1,2}", "test", "tes.{1,2}"),
        ("*ments,shop.orders", "test-payments shop.orders", ".*ments or shop.orders"),
        ("orders", "shop.orders shopXorders", ".*orders.*"),
    ],
)
def test_a_word_is_a_name_a_glob_a_regex_or_a_substring(word, names, pattern):
    match = match_names([word], ["test", "test-payments", "shop.orders", "shopXorders", "a*b"], or_substring=True)
    assert (match.names, match.unmatched) == (names.split(), [])
    assert match.heading("Topics") == ([f"Topics that match {pattern}"] if pattern else [])


def test_only_a_list_takes_a_substring():
    assert match_names(["orders", "test"], ["shop.orders", "test"]) == (["test"], [], ["orders"])
