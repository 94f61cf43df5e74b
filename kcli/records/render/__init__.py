"""The formatters and templates that print records."""
