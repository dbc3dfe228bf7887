"""Transactional key-value storage on SQLite or etcd."""
