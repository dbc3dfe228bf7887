refusedBy: webhook
errors:
- 'spec.mappings[0].remote[1].anyOneOf[1]: Invalid value: "^(\\w+\\s?)*$": backtracks exponentially: a value of a few dozen characters can block a Keystone
  worker if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
warnings: []
