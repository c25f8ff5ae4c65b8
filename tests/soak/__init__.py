"""A cluster that ages under clients, faults and commands."""
