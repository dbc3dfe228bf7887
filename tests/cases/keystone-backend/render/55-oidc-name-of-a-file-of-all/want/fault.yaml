reason: NameUnusable
message: 'a federated backend may not be called proxy: its files would replace the sidecar''s own'
