"""Apache RocketMQ's servers, real or scripted, and how raftmq differs from them."""
