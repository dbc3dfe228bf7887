heat_template_version: wallaby
description: One member.yaml, and a webhook that removes it.
resources:
  group:
    type: OS::Heat::AutoScalingGroup
    properties: {min_size: 0, max_size: 1, desired_capacity: 1, resource: {type: member.yaml}}
  down:
    type: OS::Heat::ScalingPolicy
    properties:
      auto_scaling_group_id: {get_resource: group}
      adjustment_type: change_in_capacity
      scaling_adjustment: -1
outputs:
  webhook: {value: {get_attr: [down, alarm_url]}}
