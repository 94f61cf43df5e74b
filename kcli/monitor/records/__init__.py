"""The records of a topic for the page and the terminal: selected like the console consumer's, and in order of time."""
