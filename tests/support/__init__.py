"""Helpers that several tests share, grouped by subject."""

from pathlib import Path

ROOT = Path(__file__).parents[2]
