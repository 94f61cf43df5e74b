"""The declaration of every action is complete, and the parser keeps the options of the actions apart."""

import json
import typing

import pytest

from kcli.command_line import help_page
from kcli.command_line.options import action_function
from tests.support.project.schemas import output_schema
from tests.support.running.parsing import parse
from tools.reference import command_contexts

CONTEXTS = {name: context for name, context in command_contexts() if context.command.actions}
ACTIONS = [(name, word) for name, context in CONTEXTS.items() for word in context.command.actions]
ACTION_WORDS = [(name, word) for name, context in CONTEXTS.items() for word in context.command.action_words]


@pytest.mark.parametrize(("name", "word"), ACTIONS)
def test_action_has_a_part_in_the_schema_of_its_command(name, word):
    anchor = json.dumps({"$anchor": CONTEXTS[name].command.actions[word].schema}).strip("{}")
    assert json.dumps(output_schema(name)).count(anchor) == 1


@pytest.mark.parametrize(("name", "word"), ACTIONS)
def test_function_of_an_action_takes_the_declared_request(name, word):
    command = CONTEXTS[name].command
    assert typing.get_type_hints(action_function(command, word))["request"] is command.actions[word].request


@pytest.mark.parametrize(("name", "word"), ACTIONS)
def test_action_has_a_dry_run_if_and_only_if_it_changes_the_cluster(name, word):
    action = CONTEXTS[name].command.actions[word]
    assert ("dry_run" in action.request._fields) == action.changes


@pytest.mark.parametrize(("name", "word"), ACTION_WORDS)
def test_action_rejects_each_option_that_it_does_not_take(name, word):
    command = CONTEXTS[name].command
    example = help_page.action_page(CONTEXTS[name], word).examples[0].command.removeprefix("kcli ")
    example = f"{example} ".replace(f" --{word} ", f" {word} ", 1)  # Kafka's syntax accepts more
    foreign = [
        f"--{option.name}{'=1' if option.placeholder else ''}"
        for option in help_page.help_page(CONTEXTS[name]).options
        if not command.takes_option(word, option.name) and option.name != "yes"
    ]
    assert parse(example).command is command
    assert [option for option in foreign if parse(f"{example} {option}").command] == []


@pytest.mark.parametrize(("name", "word"), ACTION_WORDS)
def test_help_of_an_action_mentions_no_other_action_nor_its_options(name, word):
    command = CONTEXTS[name].command
    page = help_page.action_page(CONTEXTS[name], word)
    text = " ".join([*page.paragraphs, *(option.description for option in page.options)])
    mentioned = {option.lstrip("-").rstrip(".") for option in help_page.OPTION_IN_EXAMPLE.findall(text)}
    assert {option for option in mentioned if not command.takes_option(word, option)} == set()


def test_only_kafkas_syntax_accepts_options_without_effect():
    assert parse("consumer-groups --list --all-groups --execute").command is not None
    assert parse("consumer-groups --list --all-groups --json").command is not None
    assert parse("consumer-groups list --yes").command is not None
    assert parse("consumer-groups describe billing --to-earliest --execute").command is None
    assert parse("topics list --topic-id 8oKgTfwXTvOPGWGdX6gbcQ").command is None


def test_usage_line_has_the_actions_that_are_values_of_an_option():
    page = help_page.help_page(dict(command_contexts())["leader-election"])
    assert page.usage == "kcli leader-election preferred|unclean [TOPIC...] [OPTIONS]"
