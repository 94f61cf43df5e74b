"""Generates the Python source of a decoder for a Struct: straight-line code with one loop per array.

Runs of fixed-size fields are unpacked by one struct.Struct, together with the length or count (or the first byte of its
varint) that follows them. They need no checks: unpack_from and indexing raise at the end of the buffer, and the wrapper
in `codec` turns that into Malformed. Slices do not raise, so lengths are checked against the end of the buffer. The
count of an array is checked against the size that its elements need at least, so that a wrong count cannot cause a long
loop or a large allocation.

Long responses are repetitive, so values that were already decoded are recognized by their bytes and reused:

- lists of brokers at the end of an array element: a cluster has thousands of partitions, but few sets of replicas;
- elements of a struct marked as `alike`, at the same index of the array: most topics have the same configs.
"""

from itertools import takewhile
from typing import Any

from kcli_protocol.schema import FORMATS, SIZES, Field, Struct, element_bytes


class Source:
    """The lines of a generated function, and the constants that they refer to."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self.names: dict[str, Any] = {}
        self.counter = 0
        self.scatters = False
        self.memory: list[str] = []  # lines that create the tables of values decoded before, for each message

    def fresh(self, stem: str) -> str:
        self.counter += 1
        return f"{stem}{self.counter}"

    def bind(self, stem: str, value: Any) -> str:
        """Add `value` to the generated function's globals under a unique name based on `stem`; return the name."""
        name = self.fresh(stem)
        self.names[name] = value
        return name

    def add(self, depth: int, *lines: str) -> None:
        self.lines += ["    " * depth + line for line in lines]


class Run:
    """Collects consecutive fixed-size fields for the generated decoder to read with one `struct` unpack call."""

    def __init__(self, source: Source) -> None:
        self.source = source
        self.items: list[tuple[str, str]] = []

    def flush(self, depth: int) -> None:
        if not self.items:
            return
        if self.items == [("B", self.items[0][1])]:
            self.source.add(depth, f"{self.items[0][1]} = buf[at]", "at += 1")
        else:
            formats = [kind for kind, _ in self.items]
            unpack = self.source.bind("unpack", ">" + "".join(formats))
            variables = ", ".join(name for _, name in self.items)
            self.source.add(depth, f"{variables}, = {unpack}(buf, at)", f"at += {sum(SIZES[kind] for kind in formats)}")
        self.items = []


def decoder_source(struct: Struct) -> Source:
    """Generate the Python source of a struct's `decode(buf, at, end)`, which returns (message, next position).

    The `codec` module supplies the constants that the source refers to.
    """
    source = Source()
    return _function(source, _struct(source, struct, 1))


def value_decoder_source(struct: Struct, field: Field) -> Source:
    """Return the source of a decoder for one value of a field: the whole field, or one element of an array."""
    source = Source()
    return _function(source, (_element if field.array else _single_field)(source, struct, field, 1))


def _function(source: Source, result: str) -> Source:
    source.add(1, f"return {result}, at")
    source.lines = ["def decode(buf, at, end):", *(f"    {line}" for line in source.memory), *source.lines]
    return source


def _struct(source: Source, struct: Struct, depth: int, *, is_element: bool = False) -> str:
    """Generate code that decodes a struct, and return its variable. `is_element` is true inside an array."""
    run = Run(source)
    values: dict[str, str] = {}
    uuids: list[str] = []
    lists = [*takewhile(_is_number_array, reversed(struct.plain))][::-1] if is_element else []
    remembered = lists if len(lists) > 1 else []
    for field in struct.plain[: len(struct.plain) - len(remembered)]:
        variable = values[field.name] = source.fresh("v")
        if not field.array and isinstance(field.type, str) and field.type in FORMATS:
            run.items.append((FORMATS[field.type], variable))
            if field.type == "uuid":
                uuids.append(variable)
        else:
            _variable_size_field(source, struct, field, variable, run, depth)
    if remembered:
        run.flush(depth)
        values |= _trailing_lists(source, struct, remembered, depth)
    count = source.fresh("t")
    if struct.flexible and (struct.tagged or not remembered):
        run.items.append(("B", count))
    run.flush(depth)
    source.add(depth, *(f"{name} = uuid({name})" for name in uuids))
    make = source.bind("make", struct.make)
    result = source.fresh("s")
    call = f"{result} = {make}({_arguments(source, struct.make, values)})"
    if not struct.tagged:
        if struct.flexible and not remembered:
            _skip_tags(source, struct, count, depth)
        source.add(depth, call)
        return result
    source.add(depth, f"if not {count}:", f"    {call}", "else:")
    tags = _tags(source, struct, count, depth + 1)
    arguments = ", ".join(f"{name}={variable}" for name, variable in values.items())
    arguments = f"{arguments}, **{tags}" if arguments else f"**{tags}"
    source.add(depth + 1, f"{result} = {make}({arguments})")
    return result


def _is_number_array(field: Field) -> bool:
    return field.array and field.type in FORMATS and field.type != "uuid"


def _skip_tags(source: Source, struct: Struct, count: str, depth: int) -> None:
    """Generate code that skips `count` tagged fields of a struct whose schema defines no tagged fields."""
    what = f"{struct.name} tags"
    source.add(depth, f"if {count}: at = past_tags(buf, at, end, {count}, {what!r})")


def _trailing_lists(source: Source, struct: Struct, fields: list[Field], depth: int) -> dict[str, str]:
    """Generate code that decodes the integer arrays at the end of a struct inside an array, such as replicas and ISR.

    For speed, the generated code reuses the decoded arrays of an earlier struct whose bytes are identical.
    """
    known, size, start = source.fresh("known"), source.fresh("size"), source.fresh("start")
    source.memory.append(f"{known}, {size} = {{}}, 0")
    field_variables = {field.name: source.fresh("v") for field in fields}
    variables = ", ".join(field_variables.values())
    source.add(depth, f"{start} = {known}.get(buf[at:at + {size}])", f"if {start}:")
    source.add(depth + 1, f"{variables} = {start}", f"at += {size}")
    source.add(depth, "else:", f"    {start} = at")
    for field in fields:
        _variable_size_field(source, struct, field, field_variables[field.name], Run(source), depth + 1)
    if struct.flexible and not struct.tagged:
        count = source.fresh("t")
        source.add(depth + 1, f"{count} = buf[at]", "at += 1")
        _skip_tags(source, struct, count, depth + 1)
    source.add(depth + 1, f"{size} = at - {start}", f"{known}[buf[{start}:at]] = {variables}")
    return field_variables


def _arguments(source: Source, make: Any, values: dict[str, str]) -> str:
    """Format a constructor's arguments, by position where possible, which costs half as much as by keyword."""
    constructor = getattr(make, "__init__", None)
    code = getattr(constructor, "__code__", None)
    names = code.co_varnames[1 : code.co_argcount] if code else ()
    defaults = dict(zip(reversed(names), reversed(getattr(constructor, "__defaults__", None) or ()), strict=False))
    arguments: list[str] = []
    left = dict(values)
    for name in names:
        if not left or (name not in left and name not in defaults):
            break
        arguments.append(left.pop(name) if name in left else source.bind("default", defaults[name]))
    return ", ".join([*arguments, *(f"{name}={variable}" for name, variable in left.items())])


def _tags(source: Source, struct: Struct, count: str, depth: int) -> str:
    """Generate code that decodes `count` tagged fields, and return the variable of a dict of the known fields."""
    tag_values, tag, size, stop = source.fresh("g"), source.fresh("k"), source.fresh("n"), source.fresh("e")
    _rest_of_varint(source, count, depth)
    source.add(depth, f"if {count} * 2 > end - at: raise short({struct.name + ' tags'!r})", f"{tag_values} = {{}}")
    source.add(depth, f"for _ in repeat(None, {count}):")
    depth += 1
    source.add(depth, f"{tag} = buf[at]", "at += 1")
    _rest_of_varint(source, tag, depth)
    source.add(depth, f"{size} = buf[at]", "at += 1")
    _rest_of_varint(source, size, depth)
    source.add(depth, f"{stop} = at + {size}", f"if {stop} > end: raise short({struct.name + ' tags'!r})")
    word = "if"
    for field in struct.tagged:
        source.add(depth, f"{word} {tag} == {field.tag}:")
        word = "elif"
        variable = _single_field(source, struct, field, depth + 1)
        source.add(depth + 1, f"{tag_values}[{field.name!r}] = {variable}")
        source.add(depth + 1, f"if at != {stop}: raise Malformed({_field_error_message(struct, field, 'size')!r})")
    source.add(depth, "else:", f"    at = {stop}")
    return tag_values


def _element(source: Source, struct: Struct, field: Field, depth: int) -> str:
    """Generate code that decodes an element of an array, and return its variable."""
    if isinstance(field.type, Struct):
        return _struct(source, field.type, depth, is_element=True)
    return _single_field(source, struct, Field(field.name, field.type, legacy=field.legacy), depth)


def _single_field(source: Source, struct: Struct, field: Field, depth: int) -> str:
    """Generate code that decodes a single field, and return its variable."""
    variable = source.fresh("v")
    run = Run(source)
    if not field.array and isinstance(field.type, str) and field.type in FORMATS:
        run.items.append((FORMATS[field.type], variable))
        run.flush(depth)
        if field.type == "uuid":
            source.add(depth, f"{variable} = uuid({variable})")
    else:
        _variable_size_field(source, struct, field, variable, run, depth)
    return variable


def _variable_size_field(source: Source, struct: Struct, field: Field, variable: str, run: Run, depth: int) -> None:
    """Generate code that decodes a string, bytes, array or struct field.

    The field's length prefix is unpacked in one call with the preceding fixed-size fields, which are in `run`.
    """
    if isinstance(field.type, Struct) and not field.array:
        if not field.nullable:
            run.flush(depth)
            source.add(depth, f"{variable} = {_struct(source, field.type, depth)}")
            return
        marker = source.fresh("n")
        run.items.append(("b", marker))
        run.flush(depth)
        # Null is -1, but 0 in a tagged field: Kafka writes an unsigned varint there.
        source.add(depth, f"if {marker} < {int(field.tag is not None)}:", f"    {variable} = None", "else:")
        source.add(depth + 1, f"{variable} = {_struct(source, field.type, depth + 1)}")
        return
    compact = struct.flexible and not field.legacy
    length = source.fresh("n")
    run.items.append(("B" if compact else "h" if field.type == "string" and not field.array else "i", length))
    run.flush(depth)
    if compact:
        _rest_of_varint(source, length, depth)
        source.add(depth, f"{length} -= 1")
    if field.nullable:
        # Any negative length is null to Kafka's readers, and a legacy -1 and a compact 0 are both -1 here.
        source.add(depth, f"if {length} < 0:", f"    {variable} = None", "else:")
        depth += 1
    else:
        source.add(
            depth,
            f"if {length} < 0: raise Malformed({_field_error_message(struct, field, 'null or negative length')!r})",
        )
    if field.array:
        _array(source, struct, field, variable, length, depth)
    else:
        _run_of_bytes(source, struct, field, variable, length, depth)


def _run_of_bytes(source: Source, struct: Struct, field: Field, variable: str, length: str, depth: int) -> None:
    stop = source.fresh("e")
    name = _field_error_message(struct, field, "")
    source.add(depth, f"{stop} = at + {length}", f"if {stop} > end: raise short({name!r})")
    if field.type == "string":
        source.add(depth, f"if {length} > MAX_STRING_BYTES: raise Malformed({name + ': too long'!r})")
    value = {"string": "str(buf[at:{}], 'utf-8')", "bytes": "bytes(buf[at:{}])", "records": "buf[at:{}]"}[
        str(field.type)
    ]
    source.add(depth, f"{variable} = {value.format(stop)}", f"at = {stop}")


def _array(source: Source, struct: Struct, field: Field, variable: str, count: str, depth: int) -> None:
    min_bytes = element_bytes(struct, field)
    source.add(depth, f"if {count} * {min_bytes} > end - at: raise short({_field_error_message(struct, field, '')!r})")
    if isinstance(field.type, str) and field.type in FORMATS and field.type != "uuid":
        code = FORMATS[field.type]
        unpackers = source.bind("unpackers", (">", code))
        source.add(depth, f"{variable} = {unpackers}[{count}](buf, at)", f"at += {count} * {SIZES[code]}")
        return
    source.add(depth, f"{variable} = []")
    if isinstance(field.type, Struct) and field.type.alike:
        _alike(source, struct, field, variable, count, depth)
    else:
        source.add(depth, f"for _ in repeat(None, {count}):")
        source.add(depth + 1, f"{variable}.append({_element(source, struct, field, depth + 1)})")
    source.add(depth, f"{variable} = tuple({variable})")


def _alike(source: Source, struct: Struct, field: Field, variable: str, count: str, depth: int) -> None:
    """Generate code that decodes an array whose elements often repeat those of an earlier array in the message.

    If an element has the same index and bytes as an earlier element, the decoded object is reused.
    """
    known, index, start, cached = (source.fresh(stem) for stem in ("known", "i", "start", "r"))
    source.memory.append(f"{known} = {{}}")
    source.add(depth, f"for {index} in range({count}):")
    source.add(depth + 1, f"{cached} = {known}.get({index})", f"if {cached} and buf.startswith({cached}[0], at):")
    source.add(depth + 2, f"{variable}.append({cached}[1])", f"at += len({cached}[0])", "continue")
    source.add(depth + 1, f"{start} = at")
    element = _element(source, struct, field, depth + 1)
    source.add(depth + 1, f"{known}[{index}] = buf[{start}:at], {element}", f"{variable}.append({element})")


def _rest_of_varint(source: Source, variable: str, depth: int) -> None:
    source.add(depth, f"if {variable} > 127: {variable}, at = rest_of_uvarint(buf, at, {variable})")


def _field_error_message(struct: Struct, field: Field, what: str) -> str:
    return f"{struct.name}.{field.name}: {what}" if what else f"{struct.name}.{field.name}"
