"""A client's logos, SCIM provider and API grants."""
