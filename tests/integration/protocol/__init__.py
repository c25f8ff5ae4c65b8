"""Requests, their fields, and the clients that send them."""
