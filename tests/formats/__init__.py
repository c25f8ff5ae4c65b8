"""Recorders of what a release stores."""
