"""The web console, the HTTP API and metrics."""
