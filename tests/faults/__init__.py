"""The fault campaign on real processes."""
