refusedBy: ''
errors: []
warnings:
- 'spec.mappings[0].remote[1].anyOneOf[1]: is slow on long values: consecutive repetitions overlap, so search time grows with the third power of the length
  and can reach minutes for a few thousand characters; anchor it with ^ and exclude the separator from each repetition, as in ^[^,]*,[^,]*,x$'
