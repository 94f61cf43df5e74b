"""The option --format of the console consumers: kcat's placeholders."""

import pytest

from kcli.errors import ConfigurationError
from kcli.records.render.record_template import Template
from kcli_protocol.records.batch import Record

ORDER = Record(17, 1_769_860_800_000, b"ann", b'{"id":1}', (("source", b"web"), ("try", None)))
EMPTY = Record(18, -1, None, None, ())


def printed(template: str, *records: Record) -> bytes:
    return Template(template).records("orders", 3, append_time=False, records=records)


@pytest.mark.parametrize(
    ("template", "text"),
    [
        (r"%T %t-%p/%o %k %h %s\n", b'1769860800000 orders-3/17 ann source=web,try=NULL {"id":1}\n'),
        (r"%K\t%S %v%%", b'3\t8 {"id":1}%'),
        (r"%R\x41\\", b"\0\0\0\x08A\\"),
        ("é", "é".encode()),
    ],
)
def test_placeholders_are_replaced(template: str, text: bytes) -> None:
    assert printed(template, ORDER) == text


@pytest.mark.parametrize(
    ("template", "text"),
    [
        (r"\033[1m%o\x1b[0m", b"\x1b[1m17\x1b[0m"),
        (r"{\"at\":%o}", b'{"at":17}'),
        (r"\101\0101\x9\0\q\\n", b"eA\t\0q\\n"),
        ("\\%o\\", b"\\17\\"),
    ],
)
def test_escapes_are_those_of_kcat(template: str, text: bytes) -> None:
    assert printed(template, ORDER) == text


def test_null_key_and_value_print_as_empty_with_size_minus_one() -> None:
    assert printed(r"[%k|%s|%h|%K|%S|%T]", EMPTY) == b"[|||-1|-1|-1]"
    assert printed(r"%o\n", ORDER, EMPTY) == b"17\n18\n"


@pytest.mark.parametrize(
    ("template", "problem"),
    [("%q", "there is no placeholder %q"), ("50%", "there is no placeholder %"), (r"\300", r"\300 is not a byte")],
)
def test_invalid_format_placeholder_is_rejected_with_advice(template: str, problem: str) -> None:
    with pytest.raises(ConfigurationError) as rejected:
        Template(template)
    assert rejected.value.message == f"--format: {problem}"
    assert str(rejected.value.advice).startswith("Use ")
