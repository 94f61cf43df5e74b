"""Tests of whole commands and nodes. The directories mirror the source, as those of tests/unit do."""
