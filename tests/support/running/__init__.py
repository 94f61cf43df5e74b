"""Ways to run kcli: in the test's process, as a process, in a shell, on a terminal, and in a browser."""
