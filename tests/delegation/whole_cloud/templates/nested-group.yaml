heat_template_version: wallaby
description: A scaling group whose webhook belongs to a nested stack.
resources:
  nested: {type: group.yaml}
outputs:
  webhook: {value: {get_attr: [nested, webhook]}}
