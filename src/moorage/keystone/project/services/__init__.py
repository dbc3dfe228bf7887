"""Requests to the services other than Keystone, about one project. Failures raise an IdentityError."""
