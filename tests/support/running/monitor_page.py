"""Runs kcli monitor as a process, and drives its page like a user, by the roles and labels a screen reader sees."""

import signal
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import urlencode

from playwright.sync_api import Locator, Page, expect

from tests.support import ROOT

# Text that is harmful if it is interpreted as HTML, a formula or terminal escapes; and how the page shows it.
TRAP = "<img src=x onerror=\"document.title='caught'\">=1+1\u202egnp\x1b[31m"
SHOWN = "<img src=x onerror=\"document.title='caught'\">=1+1\\u202egnp\\u001b[31m"


@contextmanager
def running_monitor(directory: Path, *options: str, stop_signal: int = signal.SIGINT) -> Iterator[str]:
    """Run kcli monitor and yield its URL. On exit, assert that the signal ends it without output on standard error."""
    environment = {
        "PYTHONPATH": str(ROOT),
        "XDG_STATE_HOME": str(directory),
        "HOME": str(directory),
        "USER": "operator",
    }
    line = [sys.executable, "-u", "-m", "kcli", "monitor", *options, *(() if "--port" in options else ("--port", "0"))]
    with subprocess.Popen(line, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=environment) as process:
        try:
            assert process.stdout
            yield process.stdout.readline().strip()
            process.send_signal(stop_signal)
            _, errors = process.communicate(timeout=60)
            assert not errors, errors
        finally:
            process.kill()


def response_text(url: str, endpoint: str) -> str:
    """Return the body of a monitor API endpoint, or "" on an HTTP error, as before the first poll has finished."""
    home, _, key = url.partition("#key=")
    try:
        request = urllib.request.Request(f"{home}api/{endpoint}", headers={"x-kcli-key": key})
        with urllib.request.urlopen(request) as response:
            return response.read().decode()
    except urllib.error.HTTPError as error:
        error.close()
        return ""


class MonitorPage:
    def __init__(self, page: Page) -> None:
        self.page, self.main, self.dialog = page, page.get_by_role("main"), page.get_by_role("dialog")

    def go(self, view: str, **parameters: object) -> None:
        self.page.goto(f"{self.page.url.partition('#')[0]}#/{view}?{urlencode(parameters)}".rstrip("?"))

    def shows(self, *texts: str) -> None:
        for text in texts:
            expect(self.main).to_contain_text(text)

    def section(self, title: str) -> Locator:
        return self.page.get_by_role("region", name=title, exact=True)

    def row(self, table: str, text: str) -> Locator:
        return self.section(table).get_by_role("row").filter(has_text=text)

    def press(self, name: str) -> None:
        self._scope().get_by_role("button", name=name, exact=True).first.click()

    def fill(self, values: dict[str, str | bool]) -> None:
        """Fill in form controls by label, with clicks and keys; True selects an option or checks a box."""
        for label, value in values.items():
            control = self._scope().get_by_label(label, exact=True)
            if value is True:
                control.check()
            elif control.evaluate("control => control.tagName") == "SELECT":
                steps = control.locator("option").all_inner_texts().index(value)
                steps -= control.evaluate("control => control.selectedIndex")
                for _ in range(abs(steps)):
                    control.press("ArrowDown" if steps > 0 else "ArrowUp")
            else:
                control.click()
                self.type(value)
                expect(control).to_have_value(value)

    def type(self, text: str) -> None:
        """Replace the text of the field that has the focus."""
        self.page.keyboard.press("ControlOrMeta+a")
        self.page.keyboard.press("Backspace")
        self.page.keyboard.type(text)

    def search(self, topic: str, values: dict[str, str | bool]) -> None:
        self.go("records", name=topic)
        self.fill(values)
        self.press("Search")

    def preview(self, button: str, values: dict[str, str | bool] | None = None) -> Locator:
        """Press `button`, fill in its form, and wait for the confirmation prompt. Returns the dialog."""
        self.press(button)
        expect(self.dialog).to_be_visible()
        if values:
            self.fill(values)
            self.press("Preview")
        expect(self.dialog.get_by_role("button", name="Cancel")).to_be_visible()
        return self.dialog

    def confirm(self, *, close: bool = True) -> None:
        self.dialog.locator(".buttons .primary").click()
        expect(self.dialog.locator(".outcome")).to_have_text("Done")
        if close:
            self.press("Close")
            expect(self.dialog).to_have_count(0)

    def confirm_in_vain(self, error: str) -> None:
        """Confirm a change, and assert that it fails with this text."""
        self.dialog.locator(".buttons .primary").click()
        expect(self.dialog.locator(".outcome")).to_have_text("Failed")
        expect(self.dialog).to_contain_text(error)

    def change(self, button: str, values: dict[str, str | bool] | None = None, *, preview: str = "") -> None:
        """Make a change in the page, asserting that its preview contains the text `preview`."""
        expect(self.preview(button, values)).to_contain_text(preview)
        self.confirm()

    def undo_last(self, preview: str) -> None:
        self.go("changes")
        self.main.get_by_role("button", name="Undo kcli").first.click()
        expect(self.dialog.get_by_role("button", name="Cancel")).to_be_visible()
        expect(self.dialog).to_contain_text(preview)
        self.confirm()

    def clipboard(self) -> str:
        return self.page.evaluate("navigator.clipboard.readText()")

    def _scope(self) -> Locator:
        return self.dialog if self.dialog.count() else self.main
