"""`monitor --open` keeps the access key out of the browser's arguments, which other users can see."""

import stat
import webbrowser

from kcli.monitor.server import _open_browser


def test_the_browser_gets_a_private_file_that_redirects_to_the_page(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    opened = []
    monkeypatch.setattr(webbrowser, "open", opened.append)
    _open_browser("http://127.0.0.1:8080/#key=secret")
    (file,) = tmp_path.rglob("*.html")
    assert opened == [file.as_uri()]
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert 'content="0; url=http://127.0.0.1:8080/#key=secret"' in file.read_text()
