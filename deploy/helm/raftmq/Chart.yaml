apiVersion: v2
name: raftmq
description: A Raft-replicated message broker for Apache RocketMQ clients
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.29.0-0"
