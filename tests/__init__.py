"""The Python tests and benchmarks of raftmq. See README.md."""
