"""A cluster in memory that implements kcli's Admin."""
