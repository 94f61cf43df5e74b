"""The notation of manifests, as pure functions: names, values with units, ACLs as sentences, and rules."""
