"""The repository's own pages, JSON schemas and source, as tests read them."""
