heat_template_version: wallaby
description: A server that gets Keystone's address in its user data and in its metadata.
resources:
  handle: {type: "OS::Heat::WaitConditionHandle", properties: {signal_transport: HEAT_SIGNAL}}
  script: {type: "OS::Heat::SoftwareConfig", properties: {config: {get_attr: [handle, signal]}}}
  server:
    type: OS::Nova::Server
    properties:
      flavor: tiny
      image: empty
      networks: [{network: shared}]
      user_data: {get_resource: script}
      user_data_format: SOFTWARE_CONFIG
      software_config_transport: POLL_SERVER_HEAT
