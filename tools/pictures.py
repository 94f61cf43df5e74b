"""`make pictures`: the manual's pictures of a terminal and of the monitor's page, from a cluster under load."""

import html
import json
import random
from pathlib import Path

from kcli.printing import RED
from tests.support import ROOT
from tests.support.project.pages import code_blocks
from tests.support.running.browser import launch, open_tab
from tests.support.running.monitor_page import running_monitor
from tests.support.running.shell import Shell, temporary_shell

PICTURES = ROOT / "docs" / "pictures"
ORDERS = 3000
# Records a second, each for one minute: the charts show at least five.
RATES = (400, 900, 1500, 700, 1000)

# The lines of the README's local cluster that fit on its first screen. The shell has a cluster already.
DRAWN = ("kcli topics create ", "seq ", "kcli consume ", "kcli reassign generate ", "kcli reassign execute ")
COLUMNS = 80
# In pixels, for a font of 14.
LINE_HEIGHT = 19
CHARACTER_WIDTH = 8.5
MARGIN = 16
COMMAND_COLOUR = "#7ee787"
OUTPUT_COLOUR = "#e6edf3"
ALARM_COLOUR = "#ff7b72"


def fill(shell: Shell) -> None:
    """Start a cluster with orders, of which the group billing has read a part."""
    rng = random.Random(1)
    statuses = rng.choices(["shipped", "paid", "open"], [6, 3, 1], k=ORDERS)
    lines = [
        json.dumps({"key": str(number), "value": {"id": number, "status": status, "total": rng.randrange(5, 200)}})
        for number, status in enumerate(statuses)
    ]
    (shell.directory / "orders.jsonl").write_text("\n".join(lines))
    shell.output("kcli cluster up --brokers 3 --port 0")
    shell.use_local_cluster()
    shell.output("kcli topics create orders --partitions 3 && kcli topics create clicks --partitions 6")
    shell.output("kcli produce orders --input json < orders.jsonl")
    shell.output("kcli consume orders --group billing --from-beginning --max-messages 1800")


def picture_of_the_page(shell: Shell) -> None:
    with (
        shell.in_background("kcli consume clicks --group analytics 2>&1"),
        running_monitor(shell.directory, "--interval", "2", "--context", "local") as url,
    ):
        for rate in RATES:
            shell.output(f"kcli producer-perf-test --topic clicks --record-size 200 --duration 1m --throughput {rate}")
        with launch() as browser, open_tab(browser, url, viewport={"width": 1240, "height": 580}) as page:
            page.locator("canvas").first.wait_for()
            page.screenshot(path=PICTURES / "monitor.png")


def picture_of_a_terminal(shell: Shell) -> None:
    """Run the README's first commands for a local cluster, and draw them."""
    (quick_start,) = code_blocks((ROOT / "README.md").read_text(), "sh")
    lines = []
    for command in quick_start.splitlines():
        if command.startswith(DRAWN):
            lines += [f"$ {command}", *shell.output_on_terminal(command, COLUMNS).split("\n")]
    (PICTURES / "terminal.svg").write_text(terminal_svg(lines[:-1]))


def terminal_svg(lines: list[str]) -> str:
    width = round(COLUMNS * CHARACTER_WIDTH) + 2 * MARGIN
    height = len(lines) * LINE_HEIGHT + 2 * MARGIN
    texts = [
        f'<text x="{MARGIN}" y="{MARGIN + number * LINE_HEIGHT - 5}" xml:space="preserve"'
        f' fill="{COMMAND_COLOUR if line[0] == "$" else OUTPUT_COLOUR}">{svg_text(line)}</text>\n'
        for number, line in enumerate(lines, 1)
        if line
    ]
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
        ' font-family="Menlo, Consolas, DejaVu Sans Mono, monospace" font-size="14">\n'
        f'<rect width="100%" height="100%" rx="8" fill="#161b22"/>\n{"".join(texts)}</svg>\n'
    )


def svg_text(line: str) -> str:
    start, end = RED.split("{}")
    return html.escape(line, quote=False).replace(start, f'<tspan fill="{ALARM_COLOUR}">').replace(end, "</tspan>")


def main() -> None:
    PICTURES.mkdir(exist_ok=True)
    # The doctor would warn of a cluster below /tmp.
    with temporary_shell(Path.home()) as shell:
        fill(shell)
        picture_of_the_page(shell)
        picture_of_a_terminal(shell)


if __name__ == "__main__":
    main()
