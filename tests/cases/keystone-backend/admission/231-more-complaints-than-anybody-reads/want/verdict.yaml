refusedBy: webhook
errors:
- 'spec.mappings[0].remote[1].anyOneOf[0]: Invalid value: "^(a+)+0$": backtracks exponentially: a value of a few dozen characters can block a Keystone worker
  if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[1]: Invalid value: "^(a+)+1$": backtracks exponentially: a value of a few dozen characters can block a Keystone worker
  if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[2]: Invalid value: "^(a+)+2$": backtracks exponentially: a value of a few dozen characters can block a Keystone worker
  if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[3]: Invalid value: "^(a+)+3$": backtracks exponentially: a value of a few dozen characters can block a Keystone worker
  if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[4]: Invalid value: "^(a+)+4$": backtracks exponentially: a value of a few dozen characters can block a Keystone worker
  if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[5]: Invalid value: "^(a+)+5$": backtracks exponentially: a value of a few dozen characters can block a Keystone worker
  if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[6]: Invalid value: "^(a+)+6$": backtracks exponentially: a value of a few dozen characters can block a Keystone worker
  if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[7]: Invalid value: "^(a+)+7$": backtracks exponentially: a value of a few dozen characters can block a Keystone worker
  if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[8]: Invalid value: "^(a+)+8$": backtracks exponentially: a value of a few dozen characters can block a Keystone worker
  if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[9]: Invalid value: "^(a+)+9$": backtracks exponentially: a value of a few dozen characters can block a Keystone worker
  if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[10]: Invalid value: "^(a+)+10$": backtracks exponentially: a value of a few dozen characters can block a Keystone
  worker if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[11]: Invalid value: "^(a+)+11$": backtracks exponentially: a value of a few dozen characters can block a Keystone
  worker if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[12]: Invalid value: "^(a+)+12$": backtracks exponentially: a value of a few dozen characters can block a Keystone
  worker if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[13]: Invalid value: "^(a+)+13$": backtracks exponentially: a value of a few dozen characters can block a Keystone
  worker if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[14]: Invalid value: "^(a+)+14$": backtracks exponentially: a value of a few dozen characters can block a Keystone
  worker if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[15]: Invalid value: "^(a+)+15$": backtracks exponentially: a value of a few dozen characters can block a Keystone
  worker if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[16]: Invalid value: "^(a+)+16$": backtracks exponentially: a value of a few dozen characters can block a Keystone
  worker if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[17]: Invalid value: "^(a+)+17$": backtracks exponentially: a value of a few dozen characters can block a Keystone
  worker if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[18]: Invalid value: "^(a+)+18$": backtracks exponentially: a value of a few dozen characters can block a Keystone
  worker if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
- 'spec.mappings[0].remote[1].anyOneOf[19]: Invalid value: "^(a+)+19$": backtracks exponentially: a value of a few dozen characters can block a Keystone
  worker if it does not match; avoid nested repetition, for example use ^a+$ instead of ^(a+)+$'
warnings:
- 'spec.mappings: 12 more expressions were not checked: fix the rejected ones first'
