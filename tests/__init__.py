"""The tests and campaigns."""

import os

# With this variable, kcli does not prompt. Tests and campaigns must give the same results in CI as elsewhere.
os.environ.pop("CI", None)
