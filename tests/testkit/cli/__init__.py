"""Runs the CLI, and does what it advises."""
