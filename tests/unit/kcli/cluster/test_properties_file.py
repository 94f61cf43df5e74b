"""Changes to the text of a server.properties."""

import pytest

from kcli.cluster.properties_file import with_changes


@pytest.mark.parametrize(
    ("text", "changed"),
    [
        ("# mine\na = 1\nb=2\n", "# mine\na=3\nb=2\n"),
        ("b=2", "b=2\na=3\n"),
        ("a=1,\\\n  2\n# mine\nb=2\n", "a=3\n# mine\nb=2\n"),
        ("a=1\r\nb=2\r\n", "a=3\nb=2\r\n"),
        ("a=1\nb=2\na=1\n", "a=3\nb=2\na=3\n"),
        ("a=1\\", "a=3\n"),
        ("", "a=3\n"),
    ],
)
def test_changing_a_property_preserves_the_rest_of_the_file(text: str, changed: str) -> None:
    assert with_changes(text, {"a": "3"}) == changed
