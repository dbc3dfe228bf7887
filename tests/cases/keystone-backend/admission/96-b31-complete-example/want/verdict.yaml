refusedBy: ''
errors: []
warnings:
- 'spec.mappings[0].local[0].user.name: {1} is out of range: rule 0 gives 1 value, {0} (anyOneOf and notAnyOf give none: remote[0]); each login that it
  matches fails'
