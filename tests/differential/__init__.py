"""Generated programs, played on kcli's broker and on Apache Kafka, whose results are compared."""
