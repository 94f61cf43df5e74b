"""What `kcli cluster` can do to a node that it has started. All of it goes through files, none through the network."""
