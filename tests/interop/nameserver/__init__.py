"""Registrations and routes."""
