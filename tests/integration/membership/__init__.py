"""Nodes, replicas and broker groups that come and go."""
