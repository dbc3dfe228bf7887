refusedBy: webhook
errors:
- 'spec.extraOptions[user_enabled_mask]: Invalid value: "2": user_enabled_mask needs the attribute that it applies to; add user_enabled_attribute: "userAccountControl"'
warnings: []
