"""Programs for maintainers: the demo, the generators and the vocabulary linter."""
