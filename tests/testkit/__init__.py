"""What the Python tests share. Start with cluster.py."""
