"""The embedded node, which runs Deployments, Jobs and CronJobs as sandboxed local processes.

It is an ordinary HTTP client of the API server, and knows nothing about Moorage's custom resources.
"""
