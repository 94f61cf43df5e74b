"""How clients authenticate to listeners, and the principal names that they get."""
