"""The clients of a run. Each records its operations, and `chaos.checks` judges them afterwards."""
