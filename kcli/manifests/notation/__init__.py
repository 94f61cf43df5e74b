"""How manifests write things, as pure functions: names, values with units, ACLs as sentences, and rules."""
