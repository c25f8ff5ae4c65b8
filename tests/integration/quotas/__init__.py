"""Quotas, and the bounds that protect clients from each other."""
