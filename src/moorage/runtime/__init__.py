"""The controller runtime: caches, work queues, the reconciler, events, leader election, metrics and webhooks.

It is independent of any kind. Start with `spec` and `reconciler`.
"""
