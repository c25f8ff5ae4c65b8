"""Migration from Apache RocketMQ."""
