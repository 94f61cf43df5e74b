"""Inputs for tests: records, batches, messages, files and models of clusters."""
