"""Pure functions of `kcli manifest`: building an export, and converting the files of other tools."""
