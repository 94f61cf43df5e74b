r"""Regular expressions that users type, in Java's syntax or in Python's.

The two agree on all usual patterns, and `re` is already imported. So a pattern is Python's, unless only Java accepts
it (`\Qa.b\E`, `\p{Alpha}+`), or it has a set within a set (`[a-z&&[^x]]`), whose last bracket Python takes literally.
"""

import re
import warnings
from contextlib import suppress
from typing import AnyStr

WILDCARD_ADVICE = "This is a regular expression: for any text, write .* instead of *."
_ESCAPE = r"\\."
_NESTED_SET = r"\[[^][]*\[(?!:)"


def has_shell_wildcard(pattern: str) -> bool:
    r"""Whether a star is probably meant as in a shell: in `test-*` and `*test`, but not in `test-.*` or `test-\d*`."""
    return bool(re.search(r"(?:^|(?<!\\)[\w-])\*", pattern))


def compile_pattern[AnyStr: (bytes, str)](pattern: AnyStr, flags: int = 0) -> re.Pattern[AnyStr]:
    """Compile a user's pattern. Raises re.error."""
    try:
        return _compile(pattern, flags)
    except (RecursionError, OverflowError) as error:
        raise re.error("it is too large, or nested too deeply") from error


def _compile[AnyStr: (bytes, str)](pattern: AnyStr, flags: int) -> re.Pattern[AnyStr]:
    text = pattern if isinstance(pattern, str) else pattern.decode()
    if "[" in text and re.search(_NESTED_SET, re.sub(_ESCAPE, "", text)):
        with suppress(ValueError):  # a literal bracket, as in [[(]
            return _compile_java(pattern, flags)
    try:
        # Python warns that sets such as [a-z--] may change their meaning in a later release.
        with warnings.catch_warnings(action="ignore", category=FutureWarning):
            return re.compile(pattern, flags)
    except re.error:
        with suppress(ValueError):  # Python's error is reported
            return _compile_java(pattern, flags)
        raise


def _compile_java[AnyStr: (bytes, str)](pattern: AnyStr, flags: int) -> re.Pattern[AnyStr]:
    from kcli_protocol import java_patterns

    compiled: re.Pattern[AnyStr] = java_patterns.compile_pattern(pattern, flags)
    return compiled
