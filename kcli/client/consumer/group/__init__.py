"""Members of consumer groups: pure state machines for both group protocols, and the code that sends their requests."""
