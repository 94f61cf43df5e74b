"""Read and write plan files."""

import os
import sys
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from kcli.client.model.moves import ReassignmentPlan
from kcli.errors import ConfigurationError, Failure
from kcli.files import documents
from kcli.printing import print_message
from kcli.reassignments import render
from kcli.reassignments.rules.documents import parse_plan
from kcli.system import input_files
from kcli.system.shell import SHELL
from kcli_protocol import text_files

PLAN_FIELDS = ("proposed", "plan")  # the fields that hold a plan in the --output json of --generate, drain, balance ...
OBSERVERS = "Every listed broker becomes an ordinary replica."
PROPOSAL_HEADING = documents.HEADINGS[0].encode()


def read_plan(path: str) -> ReassignmentPlan:
    """Read a reassignment file. Raises Failure."""
    document = read_document(path, "reassignment")
    for field in PLAN_FIELDS:
        if field in document and "partitions" not in document:
            command = f"jq .{field} {SHELL.quote(path)} > plan.json"
            raise Failure(f"The plan in {path} is nested in the field '{field}'", f"To extract it: {command}")
    for warning in documents.mistyped_fields(document, "reassignment", path):
        print_message(warning)
    if any(entry.get("observers") for entry in document.get("partitions", ())):
        print_message(f"Warning: {path} has the field partitions[].observers, which is ignored. {OBSERVERS}")
    return parse_plan(document)


def read_document(path: str, schema: str, not_json: str | None = None) -> Mapping[str, Any]:
    """Read a JSON file, or standard input for "-". Raises Failure, which is printed like those of Kafka's tool.

    not_json  Kafka's message for a file that is not JSON
    """
    name = input_files.STANDARD_INPUT_PATH if path == "-" else path
    try:
        if path == "-":
            text = documents.read_limited(sys.stdin.buffer, name, documents.MAX_BYTES, documents.SIZE_ADVICE)
        else:
            text = documents.read_bytes(path, documents.MAX_BYTES, documents.SIZE_ADVICE)
        if schema == "reassignment":
            text = _from_plan_on(text, name)
        document: Mapping[str, Any] = documents.parse(text, schema, name, empty=not_json, ignores_rest=True)
    except ConfigurationError as error:
        raise Failure(error.message, error.advice) from error
    return document


def _from_plan_on(text: bytes, name: str) -> bytes:
    """Skip to the proposal in a whole output of `generate`. A text that begins with a plan means that plan.

    Several collected outputs are returned as they are, and then rejected.
    """
    with suppress(ValueError):  # `documents.parse` reports it
        text = text_files.decode(text)[0].encode()
    if text.lstrip().startswith(b"{"):
        if PROPOSAL_HEADING in text:
            print_message(f"Using the plan with which {name} begins, not the proposal below it.")
    elif text.count(PROPOSAL_HEADING) == 1:
        print_message(f"{name} has output of generate. Using the proposal, not the current assignment.")
        return text.partition(PROPOSAL_HEADING)[2]
    return text


def write_plan(path: str, plan: ReassignmentPlan) -> None:
    """Write a reassignment plan to a file, and leave no incomplete file. Raises Failure.

    The file is written in place, because a rename would ignore its write protection, its owner and its hard links.
    """
    text = render.plan_file(plan)
    is_opened = False
    try:
        with open(path, "w", encoding="utf-8", newline="\n") as file:
            is_opened = True
            file.write(text)
    except OSError as error:
        # Devices, pipes and links such as /dev/stdout must stay.
        if is_opened and os.path.isfile(path) and not os.path.islink(path):
            with suppress(OSError):
                os.remove(path)
        raise Failure(f"Unable to write file {path}", f"{error.strerror}.") from error
