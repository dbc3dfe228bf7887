cases:
- case: pages
  steps:
  - {do: "CREATE configmaps/${item}", body: {metadata: {labels: {n: "${item}"}}}, each: [a, b, c, d, e], at: kind}
  - {do: "GET configmaps?limit=2", save: {token: metadata.continue, rv: metadata.resourceVersion}, at: [metadata, items.0.metadata.name, items.1.metadata.name, items.2]}
  - {do: "GET configmaps?limit=2&continue=${token}", save: {token2: metadata.continue}, at: [metadata, items.0.metadata.name, items.1.metadata.name, items.2]}
  - {do: CREATE configmaps/zz, body: {}, at: kind}
  - {do: "DELETE configmaps/e", at: status}
  - {do: "GET configmaps?limit=9&continue=${token2}", at: [metadata, items.0.metadata.name, items.1.metadata.name, items.2], name: the continuation is a snapshot}
  - {do: "GET configmaps?continue=nonsense"}
  - {do: "GET configmaps?continue=eyJ2IjoibWV0YS5rOHMuaW8vdjEiLCJydiI6MSwic3RhcnQiOiJhXHUwMDAwIn0", name: a token of the past, but: [message, "object*"]}
  - {do: "GET configmaps?limit=2&continue=${token}&resourceVersion=5"}
  - {do: "GET configmaps?limit=2&continue=${token}&resourceVersion=0", at: [items.0.metadata.name]}
  - {do: "GET configmaps?limit=0", at: [metadata, items.0.metadata.name]}
  - {do: "GET configmaps?limit=-1", at: [metadata, items.0.metadata.name]}
  - {do: "GET configmaps?limit=3&labelSelector=n", at: [metadata, items.2.metadata.name]}
  - {do: "GET configmaps?limit=2&labelSelector=n!=a", at: [items.0.metadata.name, items.1.metadata.name]}
  - {do: "GET secrets?limit=2", name: an empty page}
- case: versions of lists
  steps:
  - {do: CREATE configmaps/a, body: {}, save: {rv: metadata.resourceVersion}, at: kind}
  - {do: CREATE configmaps/b, body: {}, at: kind}
  - {do: "GET configmaps/b?resourceVersion=0", until: {status: 200}, at: kind, name: the watch cache has it}
  - {do: "GET configmaps?resourceVersion=0&labelSelector=x", at: items}
  - {do: "GET configmaps?resourceVersion=${rv}&resourceVersionMatch=Exact", at: [items.0.metadata.name, items.1.metadata.name, items.2.metadata.name]}
  - {do: "GET configmaps?resourceVersion=${rv}&resourceVersionMatch=NotOlderThan", at: [items.0.metadata.name, items.1.metadata.name, items.2.metadata.name]}
  - {do: "GET configmaps?resourceVersion=${rv}", at: [items.1.metadata.name]}
  - {do: "GET configmaps?resourceVersion=${rv}&limit=1", at: [items.0.metadata.name]}
  - {do: "GET configmaps?resourceVersionMatch=Exact", name: a match without version}
  - {do: "GET configmaps?resourceVersion=0&resourceVersionMatch=Exact"}
  - {do: "GET configmaps?resourceVersion=${rv}&resourceVersionMatch=Odd"}
  - {do: "GET configmaps?resourceVersion=nonsense"}
  - {do: "GET configmaps?resourceVersion=999999999", name: ahead of the server}
  - {do: "GET configmaps?resourceVersion=999999999&resourceVersionMatch=Exact", but: [message]}
  - {do: "GET configmaps/a?resourceVersion=0", at: [metadata.name]}
  - {do: "GET configmaps/a?resourceVersion=999999999"}
  - {do: "GET configmaps/a?resourceVersion=nonsense"}
  - {do: "GET configmaps?resourceVersion=${rv}&resourceVersionMatch=Exact&watch=1&timeoutSeconds=1"}
- case: label selectors
  steps:
  - {do: CREATE configmaps/a, body: {metadata: {labels: {app: web, tier: front, n: "1"}}}, at: kind}
  - {do: CREATE configmaps/b, body: {metadata: {labels: {app: web, n: "20"}}}, at: kind}
  - {do: CREATE configmaps/c, body: {metadata: {labels: {app: db, empty: ""}}}, at: kind}
  - {do: "GET configmaps?labelSelector=${item}", at: [items.0.metadata.name, items.1.metadata.name, items.2.metadata.name, items.3.metadata.name], each: ["app", "!app", "app=web", "app==web", "app!=web", "app=web,tier", "app=web,!tier", "app+in+(web,db)", "app+notin+(web)", "app+in+(web)", "tier+in+()", "empty=", "empty", "n>5", "n<5", "n>x", "app>5", "app=web,", ",app", "=web", "app=(", "app+in+web", "app==", "a+b", "-a=b", "app=-x", "app=a+b", "", "%20app%20=%20web%20", "app=web&labelSelector=app=db", "example.test/x=y", "a/b/c=d", "in=x", "notin", "app+in+(web,+db)", "!app=web"], but: [message]}
- case: field selectors
  steps:
  - {do: CREATE configmaps/a, body: {}, at: kind}
  - {do: CREATE secrets/a, body: {}, at: kind}
  - {do: CREATE secrets/b, body: {type: custom}, at: kind}
  - {do: "GET configmaps?fieldSelector=${item}", at: [items.0.metadata.name, items.1.metadata.name], each: [metadata.name=a, metadata.name==a, metadata.name!=a, "metadata.namespace=${ns}", metadata.namespace=x, "metadata.name=a,metadata.namespace=x", spec.x=y, data.k=v, metadata.labels.x=y, nonsense, "metadata.name", "metadata.name=a=b", "", "metadata.name>a"]}
  - {do: "GET secrets?fieldSelector=${item}", at: [items.0.metadata.name, items.1.metadata.name], each: [type=custom, type!=custom, type=Opaque]}
  - {do: "GET namespaces?fieldSelector=${item}", at: [items.0.metadata.name], each: ["status.phase=Active,metadata.name=${ns}", status.phase=Odd, "metadata.name=${ns}"]}
  - {do: "GET configmaps/a?fieldSelector=metadata.name=b", at: kind}
- case: selectable fields of custom resources
  crd: {schema: {type: object, properties: {spec: {type: object, properties: {color: {type: string}, n: {type: integer}, b: {type: boolean}}}}}, selectable: [{jsonPath: .spec.color}, {jsonPath: .spec.n}, {jsonPath: .spec.b}]}
  steps:
  - {do: CREATE things/a, body: {spec: {color: red, n: 1, b: true}}, at: kind}
  - {do: CREATE things/b, body: {spec: {color: blue}}, at: kind}
  - {do: "GET things?fieldSelector=${item}", at: [items.0.metadata.name, items.1.metadata.name], each: [spec.color=red, spec.color!=red, spec.n=1, spec.b=true, spec.color=, spec.other=x, metadata.name=b, "spec.color=blue,metadata.name=b"]}
  - {do: "GET things?watch=1&timeoutSeconds=1&fieldSelector=spec.color=red", at: "0.object.metadata.name"}
- case: lists over all namespaces
  steps:
  - {do: CREATE configmaps/a, body: {metadata: {labels: {case: "${ns}"}}}, at: kind}
  - {do: "GET /api/v1/configmaps?labelSelector=case=${ns}"}
  - {do: "GET /api/v1/configmaps?labelSelector=case=${ns}&fieldSelector=metadata.namespace=${ns}", at: [items.0.metadata.name]}
  - {do: GET /api/v1/namespaces/none/configmaps, name: a namespace that is not there}
  - {do: GET /api/v1/configmaps/a, name: one object without namespace}
  - {do: POST /api/v1/configmaps, body: {apiVersion: v1, kind: ConfigMap, metadata: {name: b, namespace: "${ns}"}}, name: creating without namespace in the path}
  - {do: DELETE /api/v1/configmaps}
- case: time limits that are none
  steps:
  - {do: "GET configmaps?timeoutSeconds=abc"}
  - {do: "GET secrets?timeoutSeconds=-1", at: kind}
  - {do: "GET secrets?watch=1&timeoutSeconds=-1", but: [events, object]}  # it ends at once; Kubernetes sends an ERROR event first, or none, by chance
