"""Other hosts, by the system's own ssh: lines to run there, our own hands at work there, many hosts at once."""
