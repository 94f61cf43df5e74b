"""Decisions about manifests, as pure functions: what files say, how a cluster differs, and what a change breaks."""
