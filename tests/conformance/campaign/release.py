"""python -m tests.conformance.campaign.release 4.3.1 4.4.0: what a new release of Apache Kafka changes.

Compares the definitions of two releases: API versions and their fields, error codes, configs with their defaults and
descriptions, features, records of the metadata log and the coordinators, and the options and texts of the tools. The
jars come from Maven.
"""

import argparse
import re
import struct
import subprocess
from collections.abc import Iterator
from zipfile import ZipFile

from kcli.printing import print_result
from tests.support import ROOT
from tests.support.apache_kafka import kafka
from tests.support.apache_kafka.message_schemas import read_documents, read_schemas

DESCRIBE = ROOT / "tests/conformance" / "clients" / "release" / "Describe.java"
# Sizes of the entries of a class file's constant pool, by tag; strings (tag 1) have a length prefix instead.
CONSTANT_SIZES = {5: 8, 6: 8, 7: 2, 8: 2, 15: 3, 16: 2, 19: 2, 20: 2} | dict.fromkeys((3, 4, 9, 10, 11, 12, 17, 18), 4)
TEXT, LONG, DOUBLE, LITERAL = 1, 5, 6, 8
TOOL_JARS = {"kafka-tools": "", "kafka-shell": "", "kafka_2.13": "kafka/(admin|tools)/"}  # with their tools' packages
OPTION = re.compile(r"(--)?[a-z]+(-[a-z0-9]+)*")  # a class file does not say which of its short strings are options
Definitions = dict[str, str]  # details by kind and name


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", help="the release that this project mirrors, e.g. 4.3.1")
    parser.add_argument("new", help="the release to follow")
    releases = parser.parse_args()
    for line in differences(definitions(releases.old), definitions(releases.new)):
        print_result(line)


def differences(old: Definitions, new: Definitions) -> Iterator[str]:
    """A line for each definition that was added (+) or removed (-), and two for each that was changed."""
    for name in sorted(old.keys() | new.keys()):
        if old.get(name) != new.get(name):
            if name in old:
                yield f"- {name}: {old[name]}".removesuffix(": ")
            if name in new:
                yield f"+ {name}: {new[name]}".removesuffix(": ")


def definitions(version: str) -> Definitions:
    """Everything that a release defines. Raises kafka.Unavailable."""
    return {**_apis(version), **_records(version), **_described(version), **_tool_texts(version)}


def _apis(version: str) -> Definitions:
    entries = {}
    for schema in read_schemas(kafka.clients_jar(version)).values():
        entries[f"API {schema.name}"] = f"key {schema.key}, versions {schema.first}-{schema.last}"
        for struct_name, fields in schema.structs.items():
            for field in fields:
                versions = f"{field.first}+" if field.last == schema.last else f"{field.first}-{field.last}"
                details = f"{'[]' if field.is_array else ''}{field.kind}, versions {versions}"
                if field.null_from is not None:
                    details += f", null from {field.null_from}"
                if field.default is not None:
                    details += f", default {field.default!r}"
                entries[f"API {schema.name} {struct_name}.{field.name}"] = details
    return entries


def _records(version: str) -> Definitions:
    entries = {}
    for jar in sorted(kafka.libs(version).glob(f"kafka-*-{version}.jar")):
        if jar != kafka.clients_jar(version):
            for document in read_documents(jar):
                entries[f"record {document['name']}"] = str(document["fields"])
    return entries


def _described(version: str) -> Definitions:
    """Return the definitions that Describe.java reads from Apache Kafka's classes."""
    result = subprocess.run(kafka.java(str(DESCRIBE), version=version), capture_output=True, text=True, check=True)
    lines = (line.split("\t", 2) for line in result.stdout.splitlines())
    return {f"{kind} {name}": details for kind, name, details in lines}


def _tool_texts(version: str) -> Definitions:
    """The names of options and the sentences in the classes of the tools: messages, help texts, headings."""
    entries = {}
    for jar, packages in TOOL_JARS.items():
        with ZipFile(kafka.libs(version) / f"{jar}-{version}.jar") as archive:
            for name in archive.namelist():
                if name.endswith(".class") and re.match(packages, name):
                    tool = name.removesuffix(".class").rsplit("/", 1)[-1].partition("$")[0]
                    texts = [" ".join(text.split()) for text in texts_of_class(archive.read(name))]
                    entries |= {f"text of {tool}: {text}": "" for text in texts if " " in text}
                    entries |= {f"option or word of {tool}: {text}": "" for text in texts if OPTION.fullmatch(text)}
    return entries


def texts_of_class(data: bytes) -> list[str]:
    """Return the string literals in the constant pool of a Java class file, without names and signatures."""
    (count,) = struct.unpack_from(">H", data, 8)
    position, index, texts, literals = 10, 1, {}, []
    while index < count:
        tag, (number,) = data[position], struct.unpack_from(">H", data, position + 1)
        position += 1
        if tag == TEXT:
            texts[index] = data[position + 2 : position + 2 + number].decode(errors="replace")
            position += 2 + number
        else:
            literals += [number] if tag == LITERAL else []
            position += CONSTANT_SIZES[tag]
        index += 2 if tag in (LONG, DOUBLE) else 1
    return [texts[index] for index in literals]


if __name__ == "__main__":
    main()
