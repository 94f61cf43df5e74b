"""--output yaml."""

import yaml
from hypothesis import given
from hypothesis import strategies as st

from kcli.command_line.yaml_output import yaml_text


def test_only_invisible_characters_are_escaped():
    assert yaml_text({"group": "pay\u202etxt", "owner": "Zoë"}) == 'group: "pay\\u202etxt"\nowner: Zoë\n'


@given(st.dictionaries(st.text(), st.text() | st.text("a \n\\\u202e\xa0\x1b'\"", max_size=200)))
def test_every_string_is_printable_and_keeps_its_value(data):
    text = yaml_text(data)
    assert text.replace("\n", "").isprintable()
    assert yaml.safe_load(text) == data
