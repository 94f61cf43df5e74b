"""The examples of the reference print what their pages show. `tests/support/project/sessions.py` has the notation.

With --rewrite, an example that prints something else gets that output.
"""

import pytest

from tests.support import ROOT
from tests.support.machines.systems import need_program
from tests.support.project import sessions
from tests.support.project.pages import PAGES
from tests.support.running.new_machine import can_make_machines, run_on_new_machine
from tests.support.watchdog import ENDS_WITH_THE_RUN

WITH_EXAMPLES = [str(page.relative_to(ROOT)) for page in PAGES if sessions.has_examples(page.read_text())]
needs_machine = pytest.mark.skipif(not can_make_machines(), reason="this needs permission to create namespaces")


def run_examples(page, home):
    """Return the output of each example of a page that differs from what the page shows."""
    script, examples = sessions.read_examples(page)
    if " jq " in script:
        need_program("jq")
    (home / "examples.sh").write_text(script)
    environment = ENDS_WITH_THE_RUN | {"PYTHONPATH": str(ROOT), "TZ": "UTC", "LANG": "C.UTF-8"}
    exit_code = run_on_new_machine(["bash examples.sh < /dev/null > printed.txt 2>&1"], home, environment)
    assert exit_code == 0, f"A setup has failed:\n{(home / 'setup.log').read_text()}"
    outputs = sessions.split_outputs((home / "printed.txt").read_bytes().decode().replace(str(home), "/home/user"))
    return {example: output for example, output in zip(examples, outputs, strict=True) if not example.matches(output)}


@needs_machine
@pytest.mark.long
@pytest.mark.timeout(300)
@pytest.mark.parametrize("name", WITH_EXAMPLES)
def test_examples_print_what_their_page_shows(name, tmp_path, rewrite):
    page = (ROOT / name).read_text()
    different = run_examples(page, tmp_path)
    if rewrite:
        (ROOT / name).write_text(sessions.with_outputs(page, different))
    else:
        assert not different, "\n".join(f"$ {example.command}\n{output}" for example, output in different.items())


PAGE = """# Greetings

<!-- setup
export NAME=ann
-->
`friends.txt`:

```text
bob
eve
```

```console
$ echo "$NAME:"; cat friends.txt |
  tr a-z A-Z; false
ann:
...
EVE
$ echo $?
1
$ echo 5 records
6 records
```

<!-- terminal, figures vary -->
```console
$ test -t 1 && printf 'Waiting\\r5 records\\n'
1,000 records
```
"""


@needs_machine
def test_only_an_example_with_other_output_is_reported_and_rewritten(tmp_path):
    need_program("script")
    different = run_examples(PAGE, tmp_path)
    assert [example.command for example in different] == ["echo 5 records"]
    assert sessions.with_outputs(PAGE, different) == PAGE.replace("6 records", "5 records")
