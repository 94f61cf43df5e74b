"""A filter finds a string however a JSON serializer has escaped it."""

import json
import re
from random import Random

import pytest

from kcli.client.pipeline.decoding import FetchedBatch
from kcli.records.plan.json_escapes import MAX_DEPTH, has_needless_escapes, unescaped
from kcli.records.plan.record_filter import record_filter
from kcli_protocol.records.batch import Record, header
from kcli_protocol.records.build import build
from tests.support.thorough import seeds

CHARACTERS = "aZn u0üÜЖж€😀\u2028/&<>='+`\n\t\b\x01"
ESCAPE = re.compile(r'\\(?:u[0-9a-fA-F]{4}|["\\/bfnrt])')


def serializer(*, only_ascii=False, as_unicode="", slash="/", digits=str.lower):
    """Return a function that writes a JSON string."""

    def escape(character):
        if character in as_unicode or (only_ascii and not character.isascii()):
            return "".join(f"\\u{digits(unit)}" for unit in character.encode("utf-16-be").hex(" ", 2).split())
        return slash if character == "/" else json.dumps(character, ensure_ascii=False)[1:-1]

    return lambda text: f'"{"".join(map(escape, text))}"'


# All but Python's are imitations. The last escapes what no usual serializer does.
SERIALIZERS = {
    "Python": json.dumps,
    "Node.js": serializer(),
    "Go": serializer(as_unicode="&<>\u2028\b"),
    "Gson": serializer(as_unicode="&<>='\u2028"),
    "PHP": serializer(only_ascii=True, slash="\\/"),
    ".NET": serializer(only_ascii=True, as_unicode="&<>'+`\"", digits=str.upper),
    "needless": serializer(as_unicode="Z -ö"),
}


def matches(documents, *texts, ignore_case=False):
    """Return the documents that the filter finds in one batch."""
    data = build([Record(0, 0, None, document.encode()) for document in documents])
    batch = FetchedBatch("t", 0, header(data), memoryview(data), 0)
    records, _ = record_filter(texts=texts, ignore_case=ignore_case).search(batch)
    return [record.value.decode() for record in records]


def random_documents(rng, characters):
    documents = []
    for _ in range(40):
        document = "".join(rng.choices(characters, k=6))
        for write in rng.choices(list(SERIALIZERS.values()), k=rng.randint(1, 3)):
            document = f'{{"v":{write(document)}}}'
        documents.append(document)
    return documents


def decoded_forms(document):
    return [document, *decoded_forms(json.loads(document)["v"])] if document.startswith("{") else [document]


def tolerated_forms(document):
    """Add the forms in which the filter may wrongly find a string because of BACKSLASH_ISSUE."""
    forms = decoded_forms(document)
    while len(forms) <= MAX_DEPTH and any(form.endswith("\\") for form in forms[-2:]):
        forms.append(ESCAPE.sub(lambda escape: json.loads(f'"{escape[0]}"'), forms[-1] + '"').removesuffix('"'))
    return forms


def random_searches(seed, characters):
    """Yield what the filter finds, what decoding each document and then searching it finds, and what is tolerated."""
    rng = Random(seed)
    documents = random_documents(rng, characters)
    decoded = {document: decoded_forms(document) for document in documents}
    tolerated = {document: tolerated_forms(document) for document in documents}
    for *_, string in decoded.values():
        text = string[rng.randrange(4) :][: rng.randint(1, 4)]
        ignore_case = rng.random() < 0.3
        yield (
            matches(decoded, text, ignore_case=ignore_case),
            documents_with(text, decoded, ignore_case=ignore_case),
            documents_with(text, tolerated, ignore_case=ignore_case),
        )


def documents_with(text, forms, *, ignore_case):
    fold = str.lower if ignore_case else str
    return [document for document in forms if any(fold(text) in fold(form) for form in forms[document])]


@pytest.mark.parametrize("seed", seeds(3, thorough=200))
@pytest.mark.parametrize("characters", [CHARACTERS, CHARACTERS + "\\" * 4], ids=["plain", "backslashes"])
def test_the_filter_equals_decoding_and_then_searching(seed, characters):
    for actual, expected, tolerated in random_searches(seed, characters):
        known_extras = set(tolerated) - set(expected)
        assert [document for document in actual if document not in known_extras] == expected


@pytest.mark.parametrize("seed", seeds(3, thorough=200))
def test_the_filter_misses_no_string_with_quotes(seed):
    """It may find more: a quote also matches the end of a string, and a string may only look like JSON."""
    for actual, expected, _ in random_searches(seed, CHARACTERS + '"\\' * 4):
        assert set(actual) >= set(expected)


@pytest.mark.parametrize("write", SERIALIZERS.values(), ids=SERIALIZERS)
def test_a_fragment_matches_escaped_values_but_not_inside_a_string(write):
    value = write('R&D "Jörg" a/b CORP\\ann')
    document = f'{{"v":{value}}}'
    assert matches([document, write(document)], r'"v": "R&D \"Jörg\" a/b CORP\\ann"') == [document]


def test_an_escape_that_is_typed_matches_itself_and_an_escaped_backslash_starts_none():
    letter, about_the_escape = r'"M\u00fcller"', r'"write \\u00fc"'
    assert matches([letter, about_the_escape], r"M\u00fc") == [letter]
    assert matches([letter, about_the_escape], "ü") == [letter]


def test_each_of_several_strings_may_be_escaped():
    both = json.dumps(["Jörg", "Müller"])
    assert matches([both, json.dumps("Jörg")], "Jörg", "Müller") == [both]


def test_invalid_escapes_and_binary_data_do_not_hide_a_match():
    value = b'\0\xff"\\x \\u12 \\ud83d \xfe M\\u00fcller\\'
    assert record_filter(texts=["Müller"]).selects(Record(0, 0, None, value))


def test_nested_json_is_found_in_a_log_line_that_has_its_backslashes_doubled():
    log_line = repr(json.dumps({"body": json.dumps({"name": "Müller"})}))
    assert matches([log_line], "Müller") == [log_line]


def test_an_escaped_backslash_before_an_n_is_not_a_newline():
    assert matches([json.dumps("C:\\new"), json.dumps("\\\\nas")], "\n") == []


def test_a_string_that_ends_in_a_backslash_is_unescaped_only_once():
    assert matches([json.dumps("C:\\new\\"), json.dumps("\\\\nas\\")], "\n") == []


@pytest.mark.parametrize("prefix", ["", "\0\0\0\0\1", "12:00 INFO "])
def test_a_quote_in_one_string_does_not_unescape_the_others_again(prefix):
    document = {"path": "C:\\new", "title": 'a "b"'}
    values = [prefix + json.dumps(value) for value in (document, {"body": json.dumps(document)})]
    assert (matches(values, "\n"), matches(values, "C:\\new")) == ([], values)


def test_each_level_of_escapes_gives_one_form():
    data = rb'{"a":"\\t","b":"","c":"{\"d\":\"\\u00fc\"}","e":1}'
    assert [form.decode() for form in unescaped(data)] == [
        r'{"a":"\t","b":"","c":"{"d":"\u00fc"}","e":1}',
        r'{"a":"\t","b":"","c":"{"d":"ü"}","e":1}',
    ]


@pytest.mark.parametrize(
    "value", [r'{"text":"got {\"name\":\"M\\u00fcller\"} today"}', r'{"cut":"{\"name\":\"M\\u00fcller']
)
def test_json_is_found_within_a_message_and_in_a_document_that_is_cut_off(value):
    assert matches([value], "Müller") == [value]


@pytest.mark.parametrize("digits", [str.lower, str.upper])
def test_every_printable_character_is_found_as_an_escape(digits):
    for character in map(chr, range(0x20, 0x7F)):
        document = f'{{"v":"x\\u00{digits(f"{ord(character):x}")}y"}}'
        assert matches([document, '{"v":"xy"}'], f"x{character}y") == [document]


def test_escaped_letters_are_found_in_any_case_and_in_fragments():
    ann, about_the_escape = r'{"name":"\u0041nn"}', r'{"name":"\\u0041nn"}'
    nested = json.dumps({"body": ann})
    documents = [ann, about_the_escape, nested]
    assert matches(documents, "ANN", ignore_case=True) == [ann, nested]
    assert matches(documents, '"name": "Ann"') == [ann]


@pytest.mark.parametrize("text", [r'"C:\new"', r'open: "C:\new"', r'[INFO] "C:\new"'])
def test_a_quoted_path_in_a_string_is_unescaped_only_once(text):
    document = json.dumps({"dir": text})
    assert (matches([document], "\n"), matches([document], "C:\\new")) == ([], [document])


def test_an_array_in_a_string_is_unescaped_again():
    document = json.dumps({"names": json.dumps([[1], "Müller"])})
    assert matches([document], "Müller") == [document]


@pytest.mark.parametrize(
    ("pattern", "key", "is_selected"),
    [
        ("M.ller", "Müller", True),
        (r"\w+", "Müller", True),
        ("M..ller", "Müller", True),
        ("M.ller", "Mueller", False),
        ("ü?Miller", "Miller", True),
        ('"M.ller"', r'"M\u00fcller"', True),
        ("CORP.om", r"CORP\tom", False),
    ],
)
def test_a_key_pattern_matches_bytes_or_characters(pattern, key, is_selected):
    assert record_filter(key_expression=pattern).selects(Record(0, 0, key.encode(), None)) == is_selected


@pytest.mark.parametrize("before", [b"", b"\\", b"." * 2000 + b"\\", b'\\"' * 900])
def test_a_needless_escape_is_found_at_any_distance_from_other_backslashes(before):
    for distance in range(4100):
        data = before + b"." * distance
        assert has_needless_escapes(data + rb"\u0041")
        assert not has_needless_escapes(data + rb"\u00fc")
