"""What the console consumers share: formatters, notices on standard error, and how a run ends."""
