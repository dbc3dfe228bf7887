admitted: false
errors:
- 'spec.cache: Invalid value: exactly one of clusterRef or servers must be set (none with backend dogpile.cache.memory)'
warnings:
- 'spec.cache.backend: dogpile.cache.memory is local to each worker, so a revoked token may be accepted until its cache entry expires'
