"""Object stores, and clusters that write to them."""
