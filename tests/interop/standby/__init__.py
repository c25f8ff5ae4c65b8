"""A standby cluster and its promotion."""
