"""Real processes, driven by raw requests and the CLI."""
