"""The log and the store, their faults and their repair."""
