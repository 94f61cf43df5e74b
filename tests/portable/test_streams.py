"""Pipes and files carry exact bytes, and a group commits only the records that were written to them."""

import subprocess
import sys
from subprocess import PIPE

import pytest

from tests.portable.installed import PROGRAM, TIMEOUT_S, only_windows
from tests.portable.interrupts import INTERRUPTED, OWN_CONSOLE, interrupt

# In text mode, Windows would change line endings, and end the input at the byte 0x1a.
EVERY_BYTE = bytes(range(256)) * 1000 + b"\r\n\x1a\n\r"
LINE_BYTES = 100
LINES = b"".join(b"%099d\n" % number for number in range(10_000))
LARGEST_PIPE_BYTES = 65_536
# Runs a command on its console with two lines typed ahead, and prints the screen when its own input ends.
TYPIST = r"""
import msvcrt, subprocess, sys, win32console
keyboard, screen = open("CONIN$", "rb", 0), open("CONOUT$", "wb", 0)
def console(file):
    return win32console.PyConsoleScreenBufferType(msvcrt.get_osfhandle(file.fileno()))
for character in "one\rtwo\r":
    key = win32console.PyINPUT_RECORDType(win32console.KEY_EVENT)
    key.KeyDown, key.RepeatCount, key.Char, key.VirtualKeyCode = True, 1, character, ord(character.upper())
    console(keyboard).WriteConsoleInput([key])
with subprocess.Popen(sys.argv[1:], stdin=keyboard, stdout=screen, stderr=screen) as command:
    sys.stdin.read()
    command.kill()
print(console(screen).ReadConsoleOutputCharacter(1000, win32console.PyCOORDType(0, 0)))
"""


def committed_offset(kcli, group):
    (description,) = kcli.json(f"consumer-groups --describe --group {group}")["groups"]
    return sum(partition["committedOffset"] for partition in description["offsets"])


def test_pipes_and_files_carry_every_byte(kcli, topic, home):
    kcli(f"produce {topic} --delimiter END", stdin=EVERY_BYTE)
    (home / "input").write_bytes(EVERY_BYTE)
    with open("input", "rb") as file, kcli.start(f"produce {topic} --delimiter END", stdin=file) as producer:
        assert producer.wait(TIMEOUT_S) == 0
    consume = f"consume {topic} --from-beginning --max-messages 2 -f %s"
    assert kcli(consume) == EVERY_BYTE * 2
    assert kcli(f"{consume} --group {topic}-pipe") == EVERY_BYTE * 2
    with open("output", "wb") as file, kcli.start(f"{consume} --group {topic}-file", stdout=file) as consumer:
        assert consumer.wait(TIMEOUT_S) == 0
    assert (home / "output").read_bytes() == EVERY_BYTE * 2


def test_text_is_written_as_utf_8_with_line_feeds(kcli, topic):
    for encoding in ("utf-8-sig", "utf-8"):
        kcli(f"produce {topic}", stdin="é日本\r\n".encode(encoding))
    consumed = kcli.run(f"consume {topic} --from-beginning --max-messages 2 --group 日本{topic}")
    assert consumed.stdout.decode() == "é日本\n" * 2
    assert consumed.stderr.endswith(b"Processed a total of 2 messages\n")
    assert f"日本{topic}\n".encode() in kcli("consumer-groups --list")


def test_a_line_is_sent_while_the_input_stays_open_and_ctrl_c_ends_the_producer(kcli, topic):
    with kcli.start(f"produce {topic}", stdin=PIPE, **OWN_CONSOLE) as producer:
        producer.stdin.write(b"early\n")
        assert kcli(f"consume {topic} --from-beginning --max-messages 1") == b"early\n"
        assert interrupt(producer) == INTERRUPTED


@only_windows
def test_each_line_on_a_console_follows_its_prompt(kcli, topic):
    command = [sys.executable, "-c", TYPIST, PROGRAM, "produce", topic]
    with subprocess.Popen(command, env=kcli.environment, stdin=PIPE, stdout=PIPE, **OWN_CONSOLE) as typist:
        assert kcli(f"consume {topic} --from-beginning --max-messages 2 --timeout-ms 60000") == b"one\ntwo\n"
        screen, _ = typist.communicate(b"", TIMEOUT_S)
    assert screen.split()[:2] == [b">one", b">two"]


@pytest.mark.parametrize("records", [b"one\n", LINES], ids=["idle", "writing"])
def test_a_consumer_ends_when_its_reader_has_gone(kcli, topic, records):
    kcli(f"produce {topic}", stdin=records)
    for options in ("", f"--group {topic}"):
        with kcli.start(f"consume {topic} --from-beginning {options}") as consumer:
            assert consumer.stdout.readline()
            consumer.stdout.close()
            assert consumer.wait(TIMEOUT_S) == 0
    assert committed_offset(kcli, topic) <= LARGEST_PIPE_BYTES // LINE_BYTES + 1


def test_ctrl_c_ends_a_blocked_output_and_only_written_records_are_committed(kcli, topic):
    kcli(f"produce {topic}", stdin=LINES)
    for options in ("", f"--group {topic}"):
        with kcli.start(f"consume {topic} --from-beginning {options}", **OWN_CONSOLE) as consumer:
            output = b"".join(consumer.stdout.readline() for _ in range(100))
            assert interrupt(consumer) == INTERRUPTED
            output += consumer.stdout.read()
        assert LINES.startswith(output)
    assert 0 < committed_offset(kcli, topic) * LINE_BYTES <= len(output) < len(LINES)
