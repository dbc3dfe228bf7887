heat_template_version: wallaby
description: A webhook that adds one member.yaml.
resources:
  group:
    type: OS::Heat::AutoScalingGroup
    properties: {min_size: 0, max_size: 20, resource: {type: member.yaml}}
  up:
    type: OS::Heat::ScalingPolicy
    properties:
      auto_scaling_group_id: {get_resource: group}
      adjustment_type: change_in_capacity
      scaling_adjustment: 1
outputs:
  webhook: {value: {get_attr: [up, alarm_url]}}
