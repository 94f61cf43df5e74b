"""A table of cluster states against all commands that read them, on the machine that began the work and on another."""
