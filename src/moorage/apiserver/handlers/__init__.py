"""One module per API verb or subresource."""
