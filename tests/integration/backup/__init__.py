"""Backups to an archive in a directory or in S3."""
