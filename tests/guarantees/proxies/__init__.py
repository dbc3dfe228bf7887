"""A proxy answers each request of a creation, a removal of access and a deletion with its own 404 or 503.

Nothing is then reported as done that is not, nothing is lost or duplicated, and everything converges once the proxy
has recovered. The requests come from an undisturbed run, so a new one is covered without a change here.
"""
