"""kcli topics --traffic: the rates at which topics are produced to, and what their newest batches look like."""
