"""Extracts strings, lists and mappings from the YAML nodes of a manifest, and collects the errors that it finds."""

from collections.abc import Callable, Iterator, Mapping, Sequence

from kcli.manifests.model import USERS, Catalog, Node, Path, Problem, Severity, Values
from kcli.manifests.notation.rules import Rule
from kcli.text.spelling import did_you_mean

# Top-level names with this prefix are for the user's own use, such as anchors.
EXTENSION_PREFIX = "x-"
# Kafka's protocol cannot carry a longer string.
MAX_NAME_BYTES = 32_767


class NodeReader:
    """Reads the nodes of one manifest. It continues after an error, so that all errors are reported together.

    passwords  the node of each user's password for each mechanism
    defaults   the fields that topics have unless they say otherwise
    rules      the rules below `require`, each with its node
    """

    def __init__(self, catalog: Catalog, problems: list[Problem]) -> None:
        self.catalog = catalog
        self.problems = problems
        self.passwords: dict[tuple[str, str], Node] = {}
        self.defaults: Values = {}
        self.rules: list[tuple[Rule, Node]] = []
        self._reported = {(problem.file, problem.line, problem.path) for problem in problems if problem.severity}

    def report(self, node: Node, path: Path, message: str, severity: Severity = Severity.ERROR) -> None:
        """Add a problem. A value whose variable is missing is not also reported as invalid."""
        if (node.file, node.line, ".".join(path)) not in self._reported:
            self.problems.append(Problem(node.file, node.line, ".".join(path), message, severity))

    def mapping(self, node: Node | None, path: Path) -> Mapping[str, Node]:
        if node is None or node.value is None:
            return {}
        if isinstance(node.value, Mapping):
            return node.value
        self.report(node, path, "expected a mapping: {name: value}")
        return {}

    def known_entries(self, node: Node, path: Path, known: Sequence[str]) -> Mapping[str, Node]:
        """Return the entries of a mapping whose keys are in `known`, and report the other keys as errors."""
        children = self.mapping(node, path)
        for key, child in children.items():
            if key not in known and (path or not key.startswith(EXTENSION_PREFIX)):
                advice = did_you_mean(key, known) or f"Valid keys: {', '.join(known)}."
                if not path and key in ("apiVersion", "meta", "projects", "services"):
                    advice = "'kcli manifest import' converts the files of other tools."
                # A misplaced password may look like a name.
                shown_key = "..." if path[:1] == (USERS,) else key
                self.report(child, (*path, shown_key), f"unknown key. {advice}")
        return {key: child for key, child in children.items() if key in known}

    def text(self, node: Node, path: Path) -> str | None:
        if not isinstance(node.value, str):
            self.report(node, path, "expected a single value")
            return None
        if len(node.value.encode(errors="replace")) > MAX_NAME_BYTES:
            self.report(node, path, f"a value can have at most {MAX_NAME_BYTES} bytes")
            return None
        return node.value

    def texts(self, node: Node, path: Path) -> Iterator[tuple[str, Node]]:
        """Yield (string, node) for each item of a list. A single value counts as a list of one item."""
        for item in node.value if isinstance(node.value, tuple) else () if node.value is None else (node,):
            if (text := self.text(item, path)) is not None:
                yield text, item

    def fields(self, node: Node | None, path: Path, exact: Callable[[str, str], str]) -> dict[str, str]:
        """Return a mapping's non-null fields as canonical strings. A list becomes its items joined with commas.

        exact  returns the canonical value for a field name and a string, or raises ValueError
        """
        fields = {}
        for name, child in self.mapping(node, path).items():
            if child.value is None and ":" in name:
                self.report(child, (*path, name), "a space is missing after the colon")
            elif child.value is not None:
                texts = [text for text, _ in self.texts(child, (*path, name))]
                try:
                    if texts or child.value == ():
                        fields[name] = exact(name, ",".join(texts))
                except ValueError as error:
                    self.report(child, (*path, name), str(error))
        return fields
