"""Every command line that kcli suggests parses: in its help, in the output of the golden tests, and in its code."""

import ast
import re
from pathlib import Path

from kcli.cli import ALIASES, COMMANDS
from kcli.command_line.advice_lines import advice_line, takes_option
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
# What a string tells the user to run, unless it is an example. "Use kcli configs." only names a tool.
TO_RUN = re.compile(
    r"(?:^ *|(?<!xample): |\| |'|\b(?:[Rr]un|[Uu]se|or|then|with) (?=kcli \S+ (?!to )\w))kcli ([a-z][\w -]*)"
)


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


def fixed_strings(node):
    """Yield the strings of a module, without its docstrings and its help."""
    name = ast.unparse(node.targets[0]) if isinstance(node, ast.Assign) else getattr(node, "arg", None) or ""
    is_docstring = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
    if is_docstring or name == "help" or "examples" in name.lower():
        return
    if isinstance(node, ast.Constant):
        yield str(node.value)
    for child in ast.iter_child_nodes(node):
        yield from fixed_strings(child)


def test_no_fixed_string_suggests_a_command_that_changes_a_cluster():
    """Pasted, it would change the default cluster. Use `Failure(command=...)`, `suggest_command` or a `Hint`."""
    sources = {path.relative_to(ROOT / "kcli").as_posix(): path.read_text() for path in (ROOT / "kcli").rglob("*.py")}
    lines = [
        (path, words)
        for path, source in sorted(sources.items())
        if "kcli " in source
        for text in fixed_strings(ast.parse(source))
        for words in map(str.split, TO_RUN.findall(text))
        if words[0] in NAMES and "--help" not in words
    ]
    changing = [
        f"{path}: {' '.join(words[:2])}"
        for path, words in lines
        if (takes_option(words, "--dry-run") or words[0] == "produce") and takes_option(words, "--context")
    ]
    with_their_own_address = [
        "cluster/membership.py: cluster unregister",
        "cluster/membership.py: reassign drain",
        "cluster/status_text.py: acls add",
        "commands/cluster/user.py: acls add",
        "reassignments/throttles/cluster_throttles.py: reassign unthrottle",
    ]
    # As they stand, these fail or change nothing.
    incomplete = [
        "changes/effects/render.py: delete-records",
        "commands/brokers/can_stop.py: reassign set-rf",
        "commands/doctor/examination.py: doctor --list",
        "commands/manifest/plan/topicctl.py: reassign place",
        "commands/reassign_partitions/planning.py: reassign apply",
        "commands/reassign_partitions/preflight.py: reassign apply",
        "commands/streams_groups/reset.py: groups reset",
        "groups/render/resets.py: groups reset",
        "manifests/kinds/features.py: features downgrade",
        "manifests/plan/pruning.py: topics delete",
        "reassignments/runs/decisions/preview.py: reassign apply",
    ]
    assert sorted(changing) == sorted(with_their_own_address + incomplete)


def test_the_advice_after_a_dry_run_has_the_option_only_where_it_is_accepted():
    lines = [advice_line(words.split(), is_dry_run=True) for words in ("doctor quorum", "doctor --fix")]
    assert lines == ["kcli doctor quorum", "kcli doctor --fix --dry-run"]
