"""Authentication, access control and the cluster key."""
