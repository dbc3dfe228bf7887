refusedBy: ''
errors: []
warnings:
- 'spec.email.value: ''ada'' is not an email address: the server will refuse it; use one such as ada@example.org'
