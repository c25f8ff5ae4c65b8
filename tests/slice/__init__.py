"""A sample of the long tier, which the tree's hash picks."""
