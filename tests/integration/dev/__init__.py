"""The cluster of `raftmq dev`."""
