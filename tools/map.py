"""Prints the map of the code: every module with the first line of its docstring."""

import ast
from pathlib import Path

from kcli.printing import print_result
from tests.support import ROOT


def lines() -> list[str]:
    """One line for each module, indented by depth; packages are named by their directory."""
    lines = []
    for top in ("kcli", "server"):
        for path in sorted((ROOT / top).rglob("*.py"), key=_order):
            words = (ast.get_docstring(ast.parse(path.read_text())) or "").split("\n")[0]
            package = path.name == "__init__.py"
            depth = len(path.relative_to(ROOT).parts) - 1 - package
            name = f"{path.parent.name}/" if package else path.name
            lines.append(f"{'  ' * depth}{name}".ljust(38) + words)
    return lines


def _order(path: Path) -> tuple[tuple[str, ...], bool, str]:
    return path.parent.relative_to(ROOT).parts, path.name != "__init__.py", path.name


if __name__ == "__main__":
    print_result("\n".join(lines()))
