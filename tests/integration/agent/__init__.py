"""The agent on a client's host."""
