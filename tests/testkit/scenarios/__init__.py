"""Long stories with stock clients: failovers, and the week of a service."""
