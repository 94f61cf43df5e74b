"""kcli monitor --terminal: the main views of the web page, updated live. They fit 80 columns and 24 lines."""

from collections.abc import Callable
from functools import partial

from prompt_toolkit import Application
from prompt_toolkit.application import get_app
from prompt_toolkit.filters import Condition
from prompt_toolkit.formatted_text import StyleAndTextTuples
from prompt_toolkit.key_binding import KeyBindings, KeyPressEvent
from prompt_toolkit.layout import HSplit, Layout, Window
from prompt_toolkit.layout.controls import FormattedTextControl

from kcli.files import user_directories
from kcli.monitor import text
from kcli.monitor.doctor_loop import DoctorLoop
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.poll_loop import PollLoop
from kcli.monitor.terminal.screen import VIEWS, Screen

REFRESH_S = 0.5
BAR_LINES = 2


def show(cluster: MonitoredCluster, interval_s: float) -> None:
    """Show the cluster until the user quits."""
    with cluster.connect() as admin:
        poll_loop = PollLoop(
            admin,
            user_directories.state_directory(),
            interval_s,
            doctor_loop=DoctorLoop(cluster.take_snapshot),
            cluster=cluster,
        )
        screen = Screen(poll_loop, cluster, _window)
        windows = [
            Window(FormattedTextControl(screen.header), height=1, style="reverse"),
            Window(FormattedTextControl(partial(_body, screen))),
            Window(FormattedTextControl(screen.footer), height=1, style="reverse"),
        ]
        app: Application[None] = Application(
            Layout(HSplit(windows)), key_bindings=_key_bindings(screen), full_screen=True, refresh_interval=REFRESH_S
        )
        try:
            poll_loop.start(lambda: app.loop and app.loop.call_soon_threadsafe(app.exit))
            app.run()
        finally:
            poll_loop.stop()
            screen.records.stop()
        if poll_loop.bug:
            raise poll_loop.bug


def _window() -> text.Window:
    size = get_app().output.get_size()
    return text.Window(size.columns, max(1, size.rows - BAR_LINES))


def _body(screen: Screen) -> StyleAndTextTuples:
    return [(style, f"{line}\n") for style, line in screen.body()]


def _key_bindings(screen: Screen) -> KeyBindings:
    keys = KeyBindings()
    is_typing = Condition(lambda: screen.typed is not None)
    commands: dict[str, Callable[[], object]] = {
        "q": lambda: get_app().exit(),
        "tab": partial(screen.next_view, 1),
        "s-tab": partial(screen.next_view, -1),
        **{str(number): partial(screen.show_view, view) for number, view in enumerate(VIEWS, 1)},
        "up": partial(screen.move, lines=-1),
        "down": partial(screen.move, lines=1),
        "pageup": partial(screen.move, pages=-1),
        "pagedown": partial(screen.move, pages=1),
        "enter": screen.open_row,
        "escape": screen.close_row,
        "left": screen.close_row,
        "/": screen.begin_typing,
        "l": screen.toggle_live,
        "m": screen.records.continue_search,
    }
    editing: dict[str, Callable[[], object]] = {
        "enter": screen.end_typing,
        "escape": screen.cancel_typing,
        "backspace": screen.erase,
    }
    for actions, condition in ((commands, ~is_typing), (editing, is_typing)):
        for key, action in actions.items():
            keys.add(key, filter=condition)(partial(_on_key, action))
    for key in ("<any>", "<bracketed-paste>"):
        keys.add(key, filter=is_typing)(lambda event: screen.type(event.data))
    keys.add("c-c")(lambda event: event.app.exit())
    return keys


def _on_key(action: Callable[[], object], event: KeyPressEvent) -> None:
    action()
