"""Topics and offsets as text and as JSON data."""
