"""The check for rejected words."""

import pytest

from tools.vocabulary import problems


@pytest.mark.parametrize(
    "source",
    [
        "\ndata_folder = 1",
        "\nclass DataFolder: ...",
        "\nDATA_FOLDER = 1",
        "\n# the folder",
        '"""A summary.\nThe folder."""',
        'def f():\n    """Create the folder."""',
    ],
)
def test_rejected_word_is_reported_with_its_line_and_replacement(source: str) -> None:
    (message,) = problems("kcli/a.py", source)
    assert message.lower() == 'kcli/a.py:2: write "directory" instead of "folder"'


def test_rejected_word_in_a_path_is_reported() -> None:
    assert list(problems("kcli/folders.py", "")) == ['kcli/folders.py:1: write "directory" instead of "folders"']


@pytest.mark.parametrize(
    "source",
    ['print("folder")', 'text = """folder"""', "resetting = task", "ConnectionRefusedError", "# the field `settings`"],
)
def test_strings_longer_words_and_foreign_names_are_accepted(source: str) -> None:
    assert not list(problems("kcli/a.py", source))


def test_exempt_file_may_use_only_the_word_of_its_exemption() -> None:
    (message,) = problems("kcli/testing.py", "folder = setting")
    assert message.endswith('instead of "setting"')
