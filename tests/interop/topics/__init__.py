"""Kinds of topics, their names and their places."""
