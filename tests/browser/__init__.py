"""Every task of the monitor's page in a browser: make browser, and on Apache Kafka make browser KAFKA=1."""
