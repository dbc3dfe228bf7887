refusedBy: ''
errors: []
warnings:
- 'spec.mappings[0].remote[0]: never matches: claims are split at ;, so no value contains one'
- 'spec.mappings[0].remote[1]: keeps nothing: claims are split at ;, so no value contains one'
- 'spec.mappings[1].remote[0]: never matches: another entry forbids every value that this one requires'
