"""The fencing guard in every state of one partition, for every request and every kind of controller."""
