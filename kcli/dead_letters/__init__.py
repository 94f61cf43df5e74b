"""Dead-letter records: why they have failed, where they came from, and how they are sent back."""
