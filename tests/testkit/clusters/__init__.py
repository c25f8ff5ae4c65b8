"""The parts of Cluster, and clusters that are configured in other ways."""
