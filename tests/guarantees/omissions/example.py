"""The adapter through which a working manifest joins the test of omissions."""


class Example:
    """One resource in use, with everything that it refers to. All of its omissions share one `open`."""

    kind = None
    spec = {}
    """The working manifest. It may have placeholders for addresses, which `apply` fills in."""
    marks = ()
    """Such as `pytest.mark.slow`, or `e2e` and `acceptance` for real servers."""
    widens = {}
    """Why an omission may add an entry to `access()`, by its path, such as `mappings.0.remote.1`."""
    outlives_deletion = frozenset()
    """The entries of `access()` that remain after `delete()`, because the deletion waits or only releases them."""

    @classmethod
    def open(cls, folder):
        """Return an asynchronous context manager that puts `spec` into effect, stores data, and yields the example."""
        raise NotImplementedError

    async def apply(self, spec):
        """Create or replace the resource as `apply` does, and let it settle. Return False if it is refused."""
        raise NotImplementedError

    async def restore(self):
        """Put the working manifest into effect again, after an omission or the deletion."""
        assert await self.apply(self.spec)

    async def delete(self):
        """Delete the resource as pruning does, and let it settle."""
        raise NotImplementedError

    async def access(self):
        """Send real requests, including some that must be refused, and return a set of names for the accepted ones."""
        raise NotImplementedError

    async def data(self):
        """Return everything irreplaceable by name, read through the service while the resource exists."""
        raise NotImplementedError
