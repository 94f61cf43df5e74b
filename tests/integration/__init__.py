"""Tests that start processes. The directories mirror the source, as those of tests/unit do."""
