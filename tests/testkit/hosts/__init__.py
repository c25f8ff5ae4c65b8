"""Machines, networks and disks, and their faults."""
