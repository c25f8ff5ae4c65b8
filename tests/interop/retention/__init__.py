"""Retention, tiered history and full disks."""
