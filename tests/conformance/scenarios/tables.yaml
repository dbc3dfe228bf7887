cases:
- case: tables of built-in kinds
  steps:
  - {do: CREATE configmaps/a, body: {data: {k: v, l: w}}}
  - {do: CREATE secrets/a, body: {data: {k: dg==}}}
  - {do: CREATE services/a, body: {spec: {ports: [{port: 80, name: x}, {port: 443, name: y, protocol: UDP}], selector: {a: b}}}}
  - {do: CREATE serviceaccounts/a, body: {}}
  - {do: CREATE persistentvolumeclaims/a, body: {spec: {accessModes: [ReadWriteOnce, ReadWriteMany], resources: {requests: {storage: 1Gi}}}}}
  - {do: CREATE deployments/a, body: {spec: {replicas: 2, selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: i}, {name: d, image: j}]}}}}}
  - {do: MERGE deployments/a/status, body: {status: {replicas: 2, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1}}}
  - {do: CREATE replicasets/a, body: {spec: {selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: i}]}}}}}
  - {do: CREATE pods/a, body: {spec: {containers: [{name: c, image: i}, {name: d, image: i}]}}}
  - {do: CREATE pods/b, body: {spec: {containers: [{name: c, image: i}], initContainers: [{name: x, image: i}]}}}
  - {do: STRATEGIC pods/b/status, body: {status: {phase: Running, podIP: 127.0.0.9, containerStatuses: [{name: c, ready: true, restartCount: 3, image: i, imageID: "", state: {running: {startedAt: "2020-01-01T00:00:00Z"}}}], conditions: [{type: Ready, status: "True"}]}}}
  - {do: CREATE pods/c, body: {spec: {containers: [{name: c, image: i}]}}}
  - {do: STRATEGIC pods/c/status, body: {status: {phase: Running, containerStatuses: [{name: c, ready: false, restartCount: 1, image: i, imageID: "", state: {waiting: {reason: CrashLoopBackOff}}}]}}}
  - {do: CREATE pods/d, body: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}
  - {do: STRATEGIC pods/d/status, body: {status: {phase: Succeeded, containerStatuses: [{name: c, ready: false, restartCount: 0, image: i, imageID: "", state: {terminated: {exitCode: 0, reason: Completed}}}]}}}
  - {do: CREATE jobs/a, body: {spec: {completions: 2, template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}
  - {do: CREATE cronjobs/a, body: {spec: {schedule: "@daily", timeZone: Etc/UTC, jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}}}
  - {do: CREATE leases/a, body: {spec: {holderIdentity: me}}}
  - {do: CREATE poddisruptionbudgets/a, body: {spec: {minAvailable: 1, selector: {matchLabels: {a: b}}}}}
  - {do: CREATE networkpolicies/a, body: {spec: {podSelector: {matchLabels: {a: b}}}}}
  - {do: CREATE roles/a, body: {rules: [{apiGroups: [""], resources: [x], verbs: [get]}]}}
  - {do: CREATE rolebindings/a, body: {roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: a}, subjects: [{kind: User, name: u}, {kind: Group, name: g}, {kind: ServiceAccount, name: s, namespace: n}]}}
  - {do: CREATE endpoints/a, body: {subsets: [{addresses: [{ip: 10.9.0.5}, {ip: 10.9.0.6}], ports: [{port: 80}]}]}}
  - {do: CREATE events/a, body: {involvedObject: {kind: ConfigMap, name: x, namespace: "${ns}"}, reason: Done, message: All well, type: Normal, count: 3, firstTimestamp: "2020-01-01T00:00:00Z", lastTimestamp: "2020-01-01T00:00:00Z", source: {component: test}}}
  - {do: "GET ${item}", headers: {Accept: &t "application/json;as=Table;v=v1;g=meta.k8s.io"}, each: [configmaps, secrets, services, serviceaccounts, persistentvolumeclaims, deployments, replicasets, pods, jobs, cronjobs, leases, poddisruptionbudgets, networkpolicies, roles, rolebindings, endpoints, "events?fieldSelector=involvedObject.kind=ConfigMap"]}  # kube-apiserver tells of a Service by itself, when it sees it before its IPAddress
  - {do: "GET ${item}", headers: {Accept: *t}, at: [columnDefinitions], each: [namespaces, clusterroles, clusterrolebindings, customresourcedefinitions, validatingwebhookconfigurations, mutatingwebhookconfigurations]}
  - {do: GET configmaps/a, headers: {Accept: *t}}
  - {do: "GET configmaps?includeObject=${item}", name: "includeObject ${item}", headers: {Accept: *t}, each: [None, Metadata, Object, Odd]}
  - {do: "GET configmaps?limit=1", headers: {Accept: *t}}
  - {do: "GET configmaps?labelSelector=none", headers: {Accept: *t}}
  - {do: GET configmaps/none, headers: {Accept: *t}}
  - {do: GET configmaps, headers: {Accept: "application/json;as=Table;v=v1beta1;g=meta.k8s.io, application/json"}, at: [kind, apiVersion]}
  - {do: GET configmaps, headers: {Accept: "application/json;as=Odd;v=v1;g=meta.k8s.io"}}
  - {do: GET configmaps, headers: {Accept: "application/json;as=Odd;v=v1;g=meta.k8s.io, application/json"}, at: [kind, apiVersion]}
  - {do: GET configmaps, headers: {Accept: "application/json;as=Table;v=v9;g=meta.k8s.io"}}
  - {do: CREATE configmaps/posted, body: {data: {k: v}}, headers: {Accept: *t}}
- case: tables of custom resources
  crd: {status: {}, schema: {type: object, properties: {spec: {type: object, properties: {a: {type: string}, n: {type: integer}, b: {type: boolean}, d: {type: string, format: date-time}, l: {type: array, items: {type: string}}, o: {type: object, x-kubernetes-preserve-unknown-fields: true}}}, status: {type: object, properties: {conditions: {type: array, items: {type: object, properties: {type: {type: string}, status: {type: string}}}}}}}}, columns: [{name: A, type: string, jsonPath: .spec.a, description: The a.}, {name: N, type: integer, jsonPath: .spec.n, format: int32}, {name: B, type: boolean, jsonPath: .spec.b}, {name: D, type: date, jsonPath: .spec.d}, {name: Ready, type: string, jsonPath: ".status.conditions[?(@.type==\"Ready\")].status"}, {name: L, type: string, jsonPath: ".spec.l[*]", priority: 1}, {name: First, type: string, jsonPath: ".spec.l[0]"}, {name: O, type: string, jsonPath: .spec.o}, {name: Wrong, type: integer, jsonPath: .spec.a}, {name: Label, type: string, jsonPath: ".metadata.labels.x\\.y/z"}, {name: Age, type: date, jsonPath: .metadata.creationTimestamp}]}
  steps:
  - {do: CREATE things/a, body: {metadata: {labels: {x.y/z: lab}}, spec: {a: x, n: 5, b: true, d: "2020-01-01T00:00:00Z", l: [p, q], o: {k: v}}}}
  - {do: CREATE things/b, body: {spec: {}}}
  - {do: MERGE things/a/status, body: {status: {conditions: [{type: Other, status: "x"}, {type: Ready, status: "True"}]}}}
  - {do: GET things, headers: {Accept: *t}, but: ["object rows[0].cells[4]"]}
  - {do: GET things/a, headers: {Accept: *t}, but: ["object rows[0].cells[4]"]}
  - {do: "GET things?watch=1&timeoutSeconds=1", headers: {Accept: *t}, but: ["events [0].object.rows[0].cells[4]"]}
  - {do: DELETE things/b, headers: {Accept: *t}}
- case: a kind without columns
  crd: {}
  steps:
  - {do: CREATE things/a, body: {}}
  - {do: GET things, headers: {Accept: *t}}
- case: partial metadata
  crd: {schema: {type: object, properties: {spec: {type: object, properties: {a: {type: string}}}}}}
  steps:
  - {do: CREATE things/a, body: {metadata: {labels: {x: y}, annotations: {p: q}}, spec: {a: x}}}
  - {do: GET things/a, headers: {Accept: &p "application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io"}}
  - {do: GET things, headers: {Accept: &l "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"}}
  - {do: GET configmaps, headers: {Accept: *l}}
  - {do: GET things, headers: {Accept: *p}, name: one form for a list}
  - {do: GET things/a, headers: {Accept: *l}, name: the list form for one}
  - {do: "GET things?watch=1&timeoutSeconds=1", headers: {Accept: *p}}
  - {do: MERGE things/a, body: {metadata: {labels: {n: m}}}, headers: {Accept: *p}}
  - {do: "DELETE things/a", headers: {Accept: *p}}
