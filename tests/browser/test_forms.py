"""What a form shows is what it does. These tests run over all forms, so that a new one cannot differ."""

from kcli.monitor.forms import FORM_NAMES
from tests.browser.all_forms import FORMS


def test_the_table_has_every_form_of_the_monitor() -> None:
    assert {form.name for form in FORMS} == {*FORM_NAMES}
