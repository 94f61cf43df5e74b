"""Whole reassignments on a model of a cluster."""
