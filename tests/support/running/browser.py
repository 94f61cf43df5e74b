"""A headless browser, driven by Playwright: the chromium of this machine, which is never downloaded."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from playwright.sync_api import Browser, Page, expect, sync_playwright

NAMES = ("chromium", "chromium-browser", "google-chrome")
WAIT_MS = 45_000
# The browser contacts nothing but the page: no updates, no accounts, no vendor services.
ALONE = (
    *("--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"),
    *("--disable-quic", "--disable-default-apps", "--disable-extensions"),
)


def find_chromium() -> str:
    """Return the path of Chromium, or skip the test if there is none."""
    return next(filter(None, map(shutil.which, NAMES)), None) or pytest.skip("There is no chromium here")


@contextmanager
def launch() -> Iterator[Browser]:
    """Launch Chromium, or skip the test if there is none. While it runs, asyncio.run fails in this thread."""
    path = find_chromium()
    expect.set_options(timeout=WAIT_MS)
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=path, args=["--disable-gpu", *ALONE])


@contextmanager
def open_tab(browser: Browser, url: str, **context_options: Any) -> Iterator[Page]:
    """Open a tab with separate storage. On exit, assert that it had no script errors and no cross-origin requests."""
    origin = "/".join(url.split("/")[:3])
    complaints: list[str] = []
    context_options.setdefault(
        "timezone_id", "Europe/Berlin"
    )  # in UTC, a time that is read in the wrong zone looks right
    with browser.new_context(permissions=["clipboard-read", "clipboard-write"], **context_options) as context:
        context.set_default_timeout(WAIT_MS)
        page = context.new_page()
        page.on("pageerror", lambda error: complaints.append(error.stack or error.message))
        page.on("console", lambda line: line.text.startswith("Failed to load resource") or complaints.append(line.text))
        page.on("request", lambda request: request.url.startswith(origin) or complaints.append(request.url))
        page.goto(url)
        yield page
    assert complaints == [], complaints
