"""The findings of `raftmq doctor`, and their remedies."""
