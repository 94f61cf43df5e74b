"""The types all other packages share, such as configs, features and listeners. It imports none of them."""
