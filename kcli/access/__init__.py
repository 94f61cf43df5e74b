"""Who may do what: the authorizer of the brokers, principals, rights and passwords."""
