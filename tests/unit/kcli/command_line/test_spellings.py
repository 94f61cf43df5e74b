"""The spelling of an option never selects behavior: each example of the help means the same with other spellings."""

import shlex
from collections.abc import Iterator

import pytest

from kcli.command_line import conventions, guesses, short_forms
from tests.support.project.help_examples import Example, connecting_examples
from tests.support.running.parsing import is_own_syntax, parse

EXAMPLES = connecting_examples()


def equal_spellings(example: Example) -> Iterator[tuple[str, str]]:
    """Yield each long option of the example's command with another spelling of it."""
    own = {spelled for option in example.command.params for spelled in option.opts}
    translations = {**guesses.OPTIONS, **example.command.spellings.guessed}
    others = {spelled: words.removesuffix("={}") for spelled, words in translations.items()}
    others |= {
        spelled: name for spelled in conventions.SHORT_OPTIONS if (name := short_forms.short_option(spelled, own))
    }
    for spelled, name in others.items():
        if name in own and spelled not in own:
            yield name, spelled


def equal_lines(example: Example) -> Iterator[tuple[list[str], list[str]]]:
    words = example.words
    for name, spelled in equal_spellings(example):
        for typed, other in ((name, spelled), (spelled, name)):
            if typed in words:
                yield words, [other if word == typed else word for word in words]
    yield [*words, "--yes"], [*words, "-y"]
    if short_forms.prints_json(example.command.option("--output")):
        yield [*words, "--output", "json"], [*words, "--json"]


def meaning(words: list[str]) -> tuple[object, ...]:
    line = shlex.join(words)
    parsed = parse(line)
    return parsed.command, parsed.values, is_own_syntax(line)


@pytest.mark.parametrize("name", sorted({example.name.split()[0] for example in EXAMPLES}))
def test_examples_mean_the_same_with_other_spellings_of_their_options(name):
    pairs = [pair for example in EXAMPLES if example.name.split()[0] == name for pair in equal_lines(example)]
    assert [(typed, other) for typed, other in pairs if meaning(typed) != meaning(other)] == []


@pytest.mark.parametrize(
    ("line", "is_own"),
    [
        ("topics delete orders", True),
        ("topics --delete orders", True),
        ("consume --topic orders", True),
        ("perf produce --num-records 5", True),
        ("topics --delete -t orders -y --json", False),
        ("topics --delete --topic orders -b a:1 --yes", False),
        ("reassign --execute --reassignment-json-file plan.json --json", False),
        ("console-producer --topic orders --broker-list a:1", False),
    ],
)
def test_only_a_name_or_a_word_makes_a_line_kclis_own_syntax(line, is_own):
    assert is_own_syntax(line) is is_own


@pytest.mark.parametrize("line", ["e2e-latency --topic t", "consumer-perf-test --topic t", "topics --topic t"])
def test_only_a_line_for_kafkas_tool_needs_the_options_that_the_tool_requires(line):
    assert parse(line).command is None
    assert meaning([*line.split(), "--output", "json"]) == meaning([*line.split(), "--json"])
    assert parse(f"{line} --json").command is not None
