refusedBy: ''
errors: []
warnings:
- 'metadata.annotations[pocketid.internal/regenerate-client-secret]: ''True'' has no effect; use "true"'
- 'metadata.annotations[pocketid.internal/refresh-client-metadata]: ''1'' has no effect; use "true"'
