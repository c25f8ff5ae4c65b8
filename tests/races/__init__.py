"""Data races in a real cluster."""
