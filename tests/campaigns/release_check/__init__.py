"""`make release-check`: all that a release needs, in parts whose passes are remembered."""
