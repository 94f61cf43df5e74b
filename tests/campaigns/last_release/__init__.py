"""Compares the command lines of the checkout with those of the last release: see `__main__`."""
