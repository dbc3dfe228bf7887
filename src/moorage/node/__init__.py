"""The embedded node, which runs Deployments, Jobs and CronJobs as sandboxed local processes.

It is an ordinary HTTP client of the API server, and knows nothing about Moorage's custom resources.
"""

from moorage.node.images.store import Recipe
from moorage.node.node import Node
from moorage.node.options import NodeOptions

__all__ = ["Node", "NodeOptions", "Recipe"]
