"""The manual's examples and walkthrough."""
