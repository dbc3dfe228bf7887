heat_template_version: wallaby
resources:
  server:
    type: OS::Nova::Server
    properties: {flavor: tiny, image: empty, networks: [{network: shared}]}
