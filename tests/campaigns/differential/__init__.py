"""Generated programs that run on kcli's broker and on Apache Kafka, and whose results are compared."""
