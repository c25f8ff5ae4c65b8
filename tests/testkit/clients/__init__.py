"""Producers and consumers that send exact requests, the agent, and a browser."""
