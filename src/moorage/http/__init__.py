"""HTTP client and server support on aiohttp."""
