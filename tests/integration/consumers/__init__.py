"""Consumer groups, retries and replies."""
