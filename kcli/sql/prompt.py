"""The interactive prompt: statements over several lines, with completion and history."""

import re

from prompt_toolkit import PromptSession
from prompt_toolkit.completion import WordCompleter
from prompt_toolkit.key_binding import KeyBindings, KeyPressEvent
from prompt_toolkit.shortcuts import CompleteStyle

from kcli.client.pipeline.stop_signals import Stopped
from kcli.errors import INTERRUPTED, Failure
from kcli.files import line_history
from kcli.printing import print_message
from kcli.sql import statements
from kcli.sql.cluster_tables import TABLES
from kcli.sql.plan import COLUMNS, EXACT_COLUMNS
from kcli.sql.session import Session

HISTORY = "sql-history"
WELCOME = "Topics are tables; SHOW TABLES lists them.\nA semicolon ends a statement, Tab completes, Ctrl-D exits."
EXIT_WORDS = frozenset({"exit", "quit", ".exit", ".quit", r"\q"})
KEYWORDS = ("SELECT", "FROM", "WHERE", "GROUP BY", "ORDER BY", "HAVING", "LIMIT", "JOIN", "DISTINCT", "BETWEEN")
COMMANDS = ("DESCRIBE", "SUMMARIZE", "SHOW TABLES", "COPY", "CREATE TABLE", "INTERVAL", "count(*)", "now()")


def run(session: Session, *, read_only: bool) -> None:
    """Run the user's statements until Ctrl-D. Ctrl-C cancels a statement. Raises Failure if no broker responds."""
    cluster_columns = sorted({name for table in TABLES.values() for name in table.column_names} - set(COLUMNS))
    words = [*KEYWORDS, *COMMANDS, *COLUMNS, *EXACT_COLUMNS, *cluster_columns]
    session.refresh_tables()
    editor = _editor(
        WordCompleter(lambda: [*session.table_names, *words], ignore_case=True, pattern=re.compile(r"[\w.-]+"))
    )
    print_message(WELCOME)
    while True:
        try:
            text = editor.prompt()
            if _is_exit(text):
                return
            for statement in statements.split(text):
                session.run(statement, read_only=read_only)
        except EOFError:
            return
        except Failure as failure:
            print_message("\n".join(failure.lines))
        except KeyboardInterrupt as interrupt:
            if isinstance(interrupt, Stopped) and interrupt.exit_code != INTERRUPTED:
                raise


def _is_exit(text: str) -> bool:
    return text.strip().removesuffix(";").lower() in EXIT_WORDS


def _editor(completer: WordCompleter) -> PromptSession[str]:
    keys = KeyBindings()

    @keys.add("enter")
    def run_or_continue(event: KeyPressEvent) -> None:
        buffer = event.current_buffer
        if not buffer.text.strip() or statements.is_complete(buffer.text) or _is_exit(buffer.text):
            buffer.validate_and_handle()
        else:
            buffer.newline()

    return PromptSession(
        "sql> ",
        multiline=True,
        prompt_continuation="...> ",
        key_bindings=keys,
        history=line_history.open_history(HISTORY),
        completer=completer,
        complete_while_typing=False,
        complete_style=CompleteStyle.READLINE_LIKE,
        enable_suspend=True,
    )
