"""Restores, and clusters that go back in time."""
