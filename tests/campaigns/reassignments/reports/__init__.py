"""The campaign that compares what the commands report with what the model cluster has done."""
