"""Programs for maintainers: the demo, the generators and the portability linter."""
