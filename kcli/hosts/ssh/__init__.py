"""Works on other hosts through the system's ssh: it runs commands and kcli's agent there, on many hosts at once."""
