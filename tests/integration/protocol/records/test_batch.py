"""What decoding a batch imports."""

import subprocess
import sys


def test_decoding_headers_imports_no_large_modules() -> None:
    """`kcli dump-log` and similar tools must start fast; CRC-32C and the codecs are imported at first use."""
    script = "import sys, kcli_protocol.records.batch; print({'crc32c', 'cramjam', 'asyncio'} & set(sys.modules))"
    assert subprocess.run([sys.executable, "-c", script], capture_output=True, text=True).stdout == "set()\n"
