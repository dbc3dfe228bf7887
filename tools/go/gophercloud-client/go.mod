module moorage.internal/tools/gophercloud-client

go 1.27.0

require github.com/gophercloud/gophercloud/v2 v2.16.0

require gopkg.in/yaml.v2 v2.4.0 // indirect
