"""Unmodified RocketMQ clients and servers, and other people's tools, beside raftmq."""
