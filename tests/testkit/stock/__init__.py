"""RocketMQ's unmodified clients and tools."""
