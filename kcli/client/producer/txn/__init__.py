"""A transactional producer: a pure state machine, and the code that sends its requests."""
