refusedBy: ''
errors: []
warnings:
- 'metadata.annotations[pocketid.internal/delete-from-pocket-id]: ''yes'' has no effect; use "true"'
