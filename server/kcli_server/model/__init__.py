"""The types all other packages share, such as settings, features and listeners. It imports none of them."""
