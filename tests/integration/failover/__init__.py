"""Leaders that are dead, frozen or slow."""
