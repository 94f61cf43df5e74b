"""Requests to a node's schema registry, each followed by the status and the body of its response.

A line `NAME = JSON` defines a value, and `$NAME` in later requests stands for it. A "schema" that is not a string is
sent as its JSON text, and shown as `$NAME` if the response has exactly that text. `pytest --rewrite` updates the
responses.

The same requests were sent to Karapace. Where its status, error code, ids or verdict differ, a comment after the
response says so. In those cases the expected response is that of Confluent's registry, according to its source.
"""

import json
import re
from pathlib import Path
from random import Random

import pytest

from tests.sim.loop import simulate
from tests.sim.registry import Registries

CONVERSATIONS = sorted(Path(__file__).with_name("conversations").glob("*.txt"))
REQUEST = re.compile(r"(GET|POST|PUT|DELETE) (\S+) ?(.*)")


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def body_of(text: str, values: dict[str, str]) -> bytes:
    text = re.sub(r"\$([A-Z]\w*)", lambda name: values[name[1]], text)
    try:
        body = json.loads(text)
    except ValueError:
        return text.encode()
    if isinstance(body, dict) and isinstance(body.get("schema"), dict | list):
        body["schema"] = json.dumps(body["schema"], indent=1)
    return json.dumps(body).encode()


def shown(response: str, values: dict[str, str]) -> str:
    """Normalize a response for comparison: drop timestamps, shorten GUIDs, and replace defined values with `$NAME`."""
    response = re.sub(r'("guid":"\w{8})[\w-]+', r"\1...", re.sub(r',"ts":\d+', "", response))
    for name, value in values.items():
        text = compact(json.loads(value))
        response = response.replace(compact(text), f"${name}").replace(compact(text)[1:-1], f"${name}")
    return response.replace("\n", "\\n")


async def play(text: str, send) -> str:
    values, lines = {}, []
    for line in text.splitlines():
        if not line.startswith("    "):
            lines.append(line)
        if definition := re.fullmatch(r"([A-Z]\w*) = (.*)", line):
            values[definition[1]] = definition[2]
        elif request := REQUEST.fullmatch(line):
            status, response = await send(request[1], request[2], body_of(request[3], values))
            lines.append(f"    {status} {shown(response, values)}")
    return "\n".join(lines) + "\n"


@pytest.mark.parametrize("path", CONVERSATIONS, ids=lambda path: path.stem)
def test_schema_registry_responses_match_the_recorded_transcript(path: Path, rewrite: bool) -> None:
    async def with_new_registry(text: str) -> str:
        registries = Registries()
        await registries.nodes.up()
        return await play(text, registries.send)

    played = simulate(with_new_registry(path.read_text()), Random(0))
    if rewrite:
        path.write_text(played)
    assert played == path.read_text()
