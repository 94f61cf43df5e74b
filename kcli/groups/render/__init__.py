"""Groups, their lag and their resets as text and as JSON data."""
