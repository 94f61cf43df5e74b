"""Planning for `kcli hosts`: what the inventory requires, what the hosts lack, and which changes are safe when."""
