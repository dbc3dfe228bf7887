cases:
- case: JSON patch
  steps:
  - {do: CREATE configmaps/a, body: {data: {k: v, l: w}, metadata: {labels: {x: y}}}}
  - {do: JSON configmaps/a, body: "${item}", each: [[{op: add, path: /data/n, value: new}], [{op: replace, path: /data/k, value: r}], [{op: remove, path: /data/l}], [{op: remove, path: /data/l}], [{op: replace, path: /data/none, value: x}], [{op: test, path: /data/k, value: r}, {op: add, path: /data/t, value: ok}], [{op: test, path: /data/k, value: no}], [{op: copy, from: /data/k, path: /data/c}], [{op: move, from: /data/c, path: /data/d}], [{op: move, from: /data/none, path: /data/e}], [{op: odd, path: /data}], [{op: add, path: /metadata/annotations, value: {a~1b: c}}], [{op: add, path: /metadata/labels/a~1b, value: c}], [{op: add, path: /none/x, value: y}], [{op: add, path: nopath, value: y}], [{op: add}], [{op: add, path: /data/k, value: 5}], [{op: remove, path: /metadata/name}], [{op: replace, path: /metadata/name, value: b}], [{op: replace, path: /metadata/resourceVersion, value: "1"}], [{op: replace, path: /kind, value: Secret}], [], [{op: add, path: "", value: {}}], [{op: add, path: /metadata/finalizers, value: [a/b, c/d]}], [{op: remove, path: /metadata/finalizers/0}], [{op: add, path: /metadata/finalizers/-, value: e/f}], [{op: add, path: /metadata/finalizers/7, value: e/f}], [{op: remove, path: /metadata/finalizers/-1}], [{op: remove, path: /metadata/finalizers}]], but: []}
  - {do: JSON configmaps/a, raw: "{}", name: no list}
  - {do: JSON configmaps/a, raw: "nonsense", but: [message]}
  - {do: JSON configmaps/none, body: [{op: add, path: /data/k, value: x}]}
- case: merge patch
  steps:
  - {do: CREATE configmaps/a, body: {data: {k: v, l: w}, metadata: {labels: {x: y}, finalizers: [a/b]}}}
  - {do: MERGE configmaps/a, body: "${item}", each: [{data: {k: new}}, {data: {l: null}}, {data: {none: null}}, {}, {data: null}, {metadata: {labels: null}}, {metadata: {finalizers: [c/d]}}, {metadata: {finalizers: []}}, {metadata: {name: b}}, {metadata: {namespace: b}}, {metadata: {resourceVersion: "1"}}, {metadata: {uid: "11111111-1111-4111-8111-111111111111"}}, {metadata: {uid: null}}, {metadata: {resourceVersion: null}}, {metadata: {creationTimestamp: null}}, {metadata: null}, {data: {k: 5}}, {data: [a]}, {data: {k: {a: b}}}, {kind: Secret}, {apiVersion: v2}, {unknown: x}, {metadata: {managedFields: []}}, {metadata: {deletionTimestamp: "2020-01-01T00:00:00Z"}}, {metadata: {generation: 9}}]}
  - {do: MERGE configmaps/a, raw: "[]", but: [message]}
  - {do: MERGE configmaps/a, raw: "nonsense", but: [message]}
  - {do: MERGE configmaps/a, raw: "null", but: [message]}
- case: patches of custom resources
  crd: {schema: {type: object, properties: {spec: {type: object, properties: {a: {type: string}, b: {type: string}, l: {type: array, items: {type: string}}, m: {type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [k], items: {type: object, required: [k], properties: {k: {type: string}, v: {type: string}}}}}}}}}
  steps:
  - {do: CREATE things/a, body: {spec: {a: x, l: [p], m: [{k: "1", v: x}]}}}
  - {do: MERGE things/a, body: {spec: {b: y, l: [q]}}}
  - {do: MERGE things/a, body: {spec: {m: [{k: "2"}]}}, name: lists are replaced}
  - {do: JSON things/a, body: [{op: add, path: /spec/l/-, value: r}]}
  - {do: STRATEGIC things/a, body: {spec: {b: z}}, name: no strategic merge for custom resources}
  - {do: MERGE things/a, body: {spec: {a: 5}}}
  - {do: MERGE things/a, body: {spec: {a: null, b: null}}}
  - {do: JSON things/a, body: [{op: test, path: /spec/none, value: x}]}
  - {do: MERGE things/a, body: {apiVersion: other/v1}}
  - {do: MERGE things/none, body: {spec: {}}}
- case: strategic merge patch
  steps:
  - {do: CREATE deployments/a, body: {metadata: {finalizers: [a/b]}, spec: {selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: i, env: [{name: A, value: "1"}, {name: B, value: "2"}], ports: [{containerPort: 80}], args: [x, y], volumeMounts: [{name: v, mountPath: /v}]}, {name: d, image: j}], volumes: [{name: v, emptyDir: {}}], tolerations: [{key: a}]}}}}}
  - do: STRATEGIC deployments/a
    body: "${item}"
    each:
    - {spec: {template: {spec: {containers: [{name: c, env: [{name: A, value: "9"}]}]}}}}
    - {spec: {template: {spec: {containers: [{name: c, env: [{name: C, value: "3"}]}]}}}}
    - {spec: {template: {spec: {containers: [{name: c, env: [{name: B, $patch: delete}]}]}}}}
    - {spec: {template: {spec: {containers: [{name: c, env: [{$patch: replace}, {name: Z, value: z}]}]}}}}
    - {spec: {template: {spec: {containers: [{name: c, args: [z]}]}}}}
    - {spec: {template: {spec: {containers: [{name: c, ports: [{containerPort: 81}]}]}}}}
    - {spec: {template: {spec: {containers: [{name: c, volumeMounts: [{mountPath: /w, name: v}]}]}}}}
    - {spec: {template: {spec: {containers: [{name: e, image: k}]}}}}
    - {spec: {template: {spec: {containers: [{name: e, $patch: delete}]}}}}
    - {spec: {template: {spec: {$setElementOrder/containers: [{name: d}, {name: c}], containers: [{name: c, image: i2}]}}}}
    - {spec: {template: {spec: {volumes: [{name: w, secret: {secretName: s}}]}}}}
    - {spec: {template: {spec: {volumes: [{name: v, emptyDir: null, configMap: {name: q}}]}}}}
    - {spec: {template: {spec: {volumes: [{name: v, $retainKeys: [name, hostPath], hostPath: {path: /tmp}}]}}}}
    - {spec: {template: {spec: {tolerations: [{key: b}]}}}}
    - {spec: {template: {spec: {nodeSelector: {a: b}}}}}
    - {spec: {template: {spec: {nodeSelector: {$patch: replace, c: d}}}}}
    - {spec: {template: {spec: {nodeSelector: {$patch: delete}}}}}
    - {spec: {template: {spec: {nodeSelector: null}}}}
    - {spec: {strategy: {$retainKeys: [type], type: Recreate}}}
    - {metadata: {finalizers: [c/d]}}
    - {metadata: {$deleteFromPrimitiveList/finalizers: [a/b]}}
    - {metadata: {$deleteFromPrimitiveList/finalizers: [c/d]}}
    - {metadata: {labels: {a: b}}}
    - {metadata: {labels: {a: null}}}
    - {spec: {template: {spec: {containers: [{image: noname}]}}}}
    - {spec: {template: {spec: {containers: {a: b}}}}}
    - {spec: {template: {spec: {containers: [{name: c, $patch: odd}]}}}}
    - {spec: {replicas: x}}
    - {spec: {unknown: x}}
    - {metadata: {name: b}}
    - {metadata: {resourceVersion: "1"}}
    - {}
    - {kind: Odd}
  - {do: STRATEGIC deployments/a, raw: "[]", but: [message]}
  - {do: STRATEGIC deployments/a, raw: "nonsense", but: [message]}
  - {do: STRATEGIC configmaps/none, body: {data: {k: v}}}
- case: the directive merge
  steps:
  - {do: CREATE services/a, body: {spec: {selector: {a: b}, ports: [{port: 80}]}}, at: kind}
  - {do: STRATEGIC services/a, body: {spec: {selector: {$patch: merge, c: d}}}}
  - {do: STRATEGIC services/a, body: {spec: {ports: [{port: 80, $patch: merge}]}}}
