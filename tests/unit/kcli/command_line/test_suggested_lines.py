"""Every command line that kcli suggests parses: in its help, in the output of the golden tests, and in its code."""

import ast
import re
from pathlib import Path

from kcli.cli import ALIASES, COMMANDS
from tests.support.project import mentions
from tests.support.running.parsing import parse
from tools.reference import command_contexts

ROOT = Path(__file__).parents[4]
NAMES = {*COMMANDS, *ALIASES}
# A line ends where the shell's syntax continues, unless that stands in quotes.
WORDS = r"""((?:'[^'\n]*'|"[^"\n]*"|[^'"\n|;&<>#)])*)"""
EXAMPLE = re.compile(rf"(?<![\w/-])kcli {WORDS}")
# Output has a line to paste after a colon, or indented.
SUGGESTION = re.compile(rf"(?:: |^!? +)kcli {WORDS}$", re.MULTILINE)
# In the code, a line may also be named in quotes. "kcli cluster sets it" is a sentence.
IN_TEXT = re.compile(r"(?:: |')kcli (?!\w+ sets )([a-z][^'\n;,.:(){]*)")


def rejected(lines):
    return {line: parsed.err for line in lines if (parsed := parse(line)).command is None}


def test_the_examples_of_the_help_parse(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("kafka.yaml").write_text("topics: {orders: {partitions: 1}}")
    examples = [context.command.examples.replace("\\\n", "") for _, context in command_contexts()]
    lines = {line for example in examples for line in EXAMPLE.findall(example)}
    assert len(lines) > 300
    assert [line for line, message in rejected(lines).items() if "needs a terminal" not in message] == []


def test_suggested_commands_in_golden_test_output_are_valid_command_lines():
    texts = [re.sub(r"\\\n[! ]*", "", path.read_text()) for path in (ROOT / "tests/golden").glob("*/*.txt")]
    lines = {line for text in texts for line in SUGGESTION.findall(text) if "has no command" not in line}
    assert len(lines) > 50
    assert rejected(lines) == {}


def lines_in_code(source):
    """Yield the kcli command lines in source code, from strings, tuples and call arguments. Values become `X`."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.JoinedStr | ast.Constant):
            parts = node.values if isinstance(node, ast.JoinedStr) else [node]
            text = "".join(str(part.value) if isinstance(part, ast.Constant) else " X " for part in parts)
            yield from (f"kcli {line}" for line in IN_TEXT.findall(text) if line.split()[0] in NAMES)
        is_suggestion = isinstance(node, ast.Call) and ast.unparse(node.func).endswith("suggest_command")
        parts = node.args if is_suggestion else node.elts if isinstance(node, ast.Tuple | ast.List) else []
        words = [str(part.value) if isinstance(part, ast.Constant) else "X" for part in parts]
        if (
            words[1:]
            and words[1] != "X"
            and words[0] in NAMES
            and (is_suggestion or any(word.startswith("--") for word in words))
        ):
            yield " ".join(["kcli", *words])


def test_suggested_commands_in_the_source_code_use_existing_commands_and_options():
    sources = [path.read_text() for path in (ROOT / "kcli").rglob("*.py")]
    suggesting = [source for source in sources if re.search(r"""[:'] ?kcli |command=|_command\(|, "--""", source)]
    lines = {line for source in suggesting for line in lines_in_code(source)}
    assert len(lines) > 100
    assert [wrong for line in sorted(lines) for wrong in mentions.wrong_command_lines(line)] == []
