"""A user's file gives the same text in each encoding that editors and shells write."""

import pytest

from kcli_protocol import text_files

TEXT = "a=größe\r\nb=上\n"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"])
def test_text_is_decoded_without_its_mark_and_can_be_written_back(encoding):
    assert text_files.decode(TEXT.encode(encoding)) == (TEXT, encoding)


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (TEXT.encode() + b"\xff", "line 3 is not in UTF-8"),
        (TEXT.encode("utf-8-sig") + b"\xff", "line 3 is not in UTF-8"),
        (TEXT.encode("utf-16") + b"c", "line 3 is not in UTF-16"),
    ],
)
def test_invalid_bytes_are_reported_with_their_line(data, message):
    with pytest.raises(text_files.NotText, match=message):
        text_files.decode(data)
