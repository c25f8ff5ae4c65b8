"""The gRPC SDKs."""
