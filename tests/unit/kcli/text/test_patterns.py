"""Users may type regular expressions in Java's syntax or in Python's."""

import re

import pytest

from kcli.text.patterns import compile_pattern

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
