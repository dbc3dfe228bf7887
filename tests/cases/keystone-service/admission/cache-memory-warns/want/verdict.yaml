admitted: true
errors: []
warnings:
- 'spec.cache.backend: dogpile.cache.memory is local to each worker, so a revoked token may be accepted until its cache entry expires'
