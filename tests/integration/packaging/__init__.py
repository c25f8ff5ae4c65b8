"""Builds, packages, images and systemd units."""
