refusedBy: webhook
errors:
- 'spec.mappings[0].remote[2].anyOneOf[0]: Invalid value: "^(b+)+$": backtracks exponentially: a value of a few dozen characters can block a Keystone worker
  if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
warnings: []
