"""Start private copies of real servers, for the demos and the tests."""
