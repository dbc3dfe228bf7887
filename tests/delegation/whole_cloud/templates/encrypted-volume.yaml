heat_template_version: wallaby
resources:
  volume: {type: "OS::Cinder::Volume", properties: {size: 1, volume_type: encrypted}}
