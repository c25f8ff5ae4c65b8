"""Half messages, check-backs and their outcomes."""
