refusedBy: webhook
errors:
- 'metadata.name: Invalid value: "proxy": is reserved: the backend''s files would replace the sidecar''s own'
warnings:
- 'spec.mappings: is empty: nobody can log in, and the identity provider stays disabled until there is a rule'
