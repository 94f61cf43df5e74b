"""The options and words of other programs and earlier releases that `kcli console-producer` accepts or explains."""

from kcli.command_line.declaration import Spellings
from kcli.command_line.guesses import KEY_SEPARATORS

_PARSE_KEY = "--reader-property=parse.key=true"

SPELLINGS = Spellings(
    old={"--broker-list": "--bootstrap-server", "--new-producer": None},
    guessed={
        **dict.fromkeys(KEY_SEPARATORS, _PARSE_KEY + " --reader-property=key.separator={:separator}"),
        **dict.fromkeys(("-v", "-m", "--message"), "--value={}"),
        **dict.fromkeys(("--tombstone", "--null-value", "--delete"), "--null"),
        **dict.fromkeys(("-z", "--compression", "--codec"), "--compression-codec={}"),
        "-D": "--delimiter={}",
        "--parse-key": _PARSE_KEY,
        "--headers": "--header={}",
        "--acks": "--request-required-acks={}",
        "-Z": "--reader-property=null.marker=",
        "-P": "",
    },
    hints={
        **dict.fromkeys(
            ("-f", "-l", "--from-file"),
            "For one record per line, pipe the file into the command. For the whole file as one record: --file FILE",
        ),
        **dict.fromkeys(("-r", "--throughput", "--limit-rate"), "To limit the records per second: --rate N"),
        "--timestamp": 'Set the timestamp with --input json: {"timestamp": 1769860800000, "value": "a"}',
    },
)
