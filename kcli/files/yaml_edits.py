"""Changes values in a YAML file and keeps everything else: comments, order and style.

Only the changed parts are rewritten. docs/internals/dependencies.md explains why no library is used for this.
"""

from collections.abc import Container, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from kcli.errors import Failure


class _Edit(NamedTuple):
    """A text edit that replaces the characters from `begin` up to `end` with `text`."""

    begin: int
    end: int
    text: str


def apply_values(text: str, new_values: Mapping[str, Any], path: str) -> str:
    """Return the YAML text edited in place to hold `new_values`. Raises Failure if local edits cannot achieve that."""
    import yaml

    from kcli.files import yaml_values

    pieces = list[str]()
    position = 0
    # Of lines that are inserted at the same place, those of the inner mapping come first.
    for edit in sorted(_edits(text, yaml_values.compose_nodes(text), new_values), key=lambda edit: edit[:2]):
        pieces += [text[position : edit.begin], edit.text]
        position = edit.end
    text = "".join(pieces) + text[position:]
    try:
        is_right = yaml_values.read_yaml(text) == new_values
    except yaml_values.InvalidYaml:
        is_right = False
    if not is_right:  # the text has aliases, or another form that these edits do not support
        document = yaml.safe_dump(dict(new_values), sort_keys=False, default_flow_style=None)
        raise Failure(f"{path} uses YAML syntax that kcli cannot edit. Change it to:\n{document}")
    return text


def _edits(text: str, mapping: Any, new_values: Mapping[str, Any]) -> Iterator[_Edit]:
    """Yield the text edits that change the YAML node `mapping` so that it contains `new_values`."""
    import yaml

    from kcli.files import yaml_values

    present = {key.value: (key, value) for key, value in mapping.value}
    if mapping.flow_style and present.keys().isdisjoint(new_values):
        yield _Edit(mapping.start_mark.index, mapping.end_mark.index, flow_text(dict(new_values)))
        return
    for name, (key, node) in present.items():
        if name not in new_values:
            yield _removal(text, mapping, key, node, new_values)
            continue
        value = yaml_values.value_of(node)
        new_value = new_values[name]
        if value == {} and new_value and key.start_mark.column == 0 and not mapping.flow_style:
            yield _Edit(key.start_mark.index, _end(node), _line_end(text).join(_section_lines(name, new_value)))
        elif isinstance(node, yaml.MappingNode) and isinstance(new_value, Mapping):
            yield from _edits(text, node, new_value)
        elif value == new_value:
            continue
        elif isinstance(node, yaml.SequenceNode) and not node.flow_style:
            yield from _list_edits(text, key, node, value, new_value)
        else:
            blank = " " * (node.start_mark.index == _end(node))  # there was nothing after the colon
            yield _Edit(node.start_mark.index, _end(node), blank + flow_text(new_value))
    added = {name: value for name, value in new_values.items() if name not in present}
    if added:
        yield _addition(text, mapping, added)


def _list_edits(text: str, key: Any, node: Any, value: Sequence[Any], new_value: Any) -> Iterator[_Edit]:
    """Yield the edits for a block sequence (one item per line), whose dashes may be in the same column as its key."""
    staying = [item for item in value if item in new_value] if isinstance(new_value, list) else []
    if not staying or new_value[: len(staying)] != staying:
        yield _Edit(text.index(":", key.end_mark.index) + 1, _end(node), f" {flow_text(new_value)}")
        return
    for item, item_node in zip(value, node.value, strict=True):
        if item not in staying:
            yield _Edit(text.rfind("\n", 0, item_node.start_mark.index) + 1, _next_line(text, _end(item_node)), "")
    column = node.start_mark.column
    line_end = _line_end(text)
    if items := "".join(f"{' ' * column}- {flow_text(item)}{line_end}" for item in new_value[len(staying) :]):
        yield _new_lines(text, _end(node), items)


def _removal(text: str, mapping: Any, key: Any, node: Any, staying: Container[str]) -> _Edit:
    """Return the edit that removes a key and its value from a mapping.

    In flow style, the following comma is removed too, or the preceding comma if no later key remains.
    """
    if not mapping.flow_style:
        return _Edit(text.rfind("\n", 0, key.start_mark.index) + 1, _next_line(text, _end(node)), "")
    index = mapping.value.index((key, node))
    later = [later_key for later_key, _ in mapping.value[index + 1 :]]
    if any(later_key.value in staying for later_key in later):
        return _Edit(key.start_mark.index, later[0].start_mark.index, "")
    return _Edit(_end(mapping.value[index - 1][1]), _end(node), "")


def _addition(text: str, mapping: Any, new: Mapping[str, Any]) -> _Edit:
    if mapping.flow_style:
        position = text.rfind("}", 0, mapping.end_mark.index)
        begin = len(text[:position].rstrip())
        pairs = ", ".join(f"{flow_text(name)}: {flow_text(value)}" for name, value in new.items())
        return _Edit(begin, begin, f", {pairs}" if mapping.value else pairs)
    first_key = mapping.value[0][0]
    last_item = mapping.value[-1]
    column = first_key.start_mark.column
    line_end = _line_end(text)
    if column == 0:  # at the top level the last item is usually long: insert the new ones before it
        position = text.rfind("\n", 0, last_item[0].start_mark.index) + 1
        lines = (line for name, value in new.items() for line in _section_lines(name, value))
        return _Edit(position, position, "".join(line + line_end for line in lines))
    pairs = "".join(f"{' ' * column}{flow_text(name)}: {flow_text(value)}{line_end}" for name, value in new.items())
    return _new_lines(text, _end(last_item[1]), pairs)


def _section_lines(name: str, value: Any) -> list[str]:
    """Format a top-level key and value: on one line, or one line per entry if the value is a mapping of collections."""
    if isinstance(value, Mapping) and any(isinstance(item, Mapping | list) for item in value.values()):
        return [f"{flow_text(name)}:", *(f"  {flow_text(key)}: {flow_text(item)}" for key, item in value.items())]
    return [f"{flow_text(name)}: {flow_text(value)}"]


def _new_lines(text: str, after: int, lines: str) -> _Edit:
    """Return the edit that inserts `lines` below the line that contains position `after`."""
    position = _next_line(text, after)
    return _Edit(position, position, lines if text[:position].endswith("\n") else _line_end(text) + lines)


def _line_end(text: str) -> str:
    return "\r\n" if "\r\n" in text else "\n"


def _end(node: Any) -> int:
    """Return the position where a node's value ends. PyYAML's end mark for a block includes trailing comments."""
    if node.id == "scalar" or node.flow_style or not node.value:
        return int(node.end_mark.index)
    last = node.value[-1]
    return _end(last[1] if node.id == "mapping" else last)


def _next_line(text: str, at: int) -> int:
    return text.find("\n", at) + 1 or len(text)


def flow_text(value: Any) -> str:
    """Format a value as one line of flow-style YAML."""
    import yaml

    line = yaml.safe_dump(value, default_flow_style=True, width=float("inf"), sort_keys=False, allow_unicode=True)
    return str(line).removesuffix("...\n").rstrip("\n")
