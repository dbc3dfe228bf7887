cases:
- case: legacy discovery
  steps:
  - {do: GET /api, at: [kind, versions]}
  - {do: GET /apis, at: [kind, apiVersion]}
  - {do: GET /apis, only: {path: groups, key: name, values: [apps, batch, coordination.k8s.io, policy, networking.k8s.io, rbac.authorization.k8s.io, admissionregistration.k8s.io, apiextensions.k8s.io, authentication.k8s.io, authorization.k8s.io, events.k8s.io]}}
  - {do: "GET /apis/${item}", each: [batch, policy, apiextensions.k8s.io, rbac.authorization.k8s.io, coordination.k8s.io]}
  - {do: GET /api/v1, only: {path: resources, key: name, values: [namespaces, namespaces/status, namespaces/finalize, configmaps, secrets, services, services/status, serviceaccounts, serviceaccounts/token, events, pods, pods/status, pods/log, persistentvolumeclaims, persistentvolumeclaims/status, endpoints]}}
  - {do: GET /api/v1, at: [kind, groupVersion]}
  - {do: GET /apis/apps/v1, only: {path: resources, key: name, values: [deployments, deployments/status, deployments/scale, replicasets, replicasets/status, replicasets/scale]}}
  - {do: "GET /apis/${item}", at: resources, sorted: true, each: [batch/v1, policy/v1, events.k8s.io/v1, apiextensions.k8s.io/v1, rbac.authorization.k8s.io/v1, authorization.k8s.io/v1, authentication.k8s.io/v1]}
  - {do: GET /apis/coordination.k8s.io/v1, only: {path: resources, key: name, values: [leases]}}
  - {do: GET /apis/networking.k8s.io/v1, only: {path: resources, key: name, values: [networkpolicies]}}
  - {do: GET /apis/admissionregistration.k8s.io/v1, only: {path: resources, key: name, values: [validatingwebhookconfigurations, mutatingwebhookconfigurations]}}
  - {do: GET /apis/nothing.example.test}
  - {do: GET /apis/nothing.example.test/v1}
- case: aggregated discovery
  steps:
  - {do: GET /api, headers: {Accept: "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"}, at: [kind, apiVersion, metadata]}
  - {do: GET /apis, headers: {Accept: "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"}, at: [kind, apiVersion, metadata]}
  - {do: GET /apis, headers: {Accept: "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json"}, at: [kind, apiVersion]}
  - {do: GET /apis, headers: {Accept: "application/json;g=apidiscovery.k8s.io;v=v9;as=APIGroupDiscoveryList"}, at: [kind, apiVersion]}
  - {do: GET /api, headers: {Accept: "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"}, only: {path: items.0.versions.0.resources, key: resource, values: [configmaps, secrets, namespaces, serviceaccounts, services]}}
- case: a kind of its own in discovery
  crd: {kind: Thing, short: [th], categories: [all, sea], status: {}, scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas, labelSelectorPath: .status.selector}, schema: {type: object, description: A thing., properties: {spec: {type: object, description: What is wanted., properties: {replicas: {type: integer, format: int32, description: How many.}}}, status: {type: object, properties: {replicas: {type: integer}, selector: {type: string}}}}}}
  steps:
  - {do: "GET /apis/${group}", until: {status: 200}}
  - {do: "GET /apis/${group}/v1", until: {status: 200}}
  - {do: GET /apis, until: {says: "${group}"}, only: {path: groups, key: name, values: ["${group}"]}}
  - {do: "GET /openapi/v3/apis/${group}/v1", until: {status: 200}, at: [openapi]}
  - {do: "GET /openapi/v3/apis/${group}/v1", at: components.schemas, name: schemas of the kind, but: ["object io*"]}
  - {do: "GET /apis/${group}/v2"}
  - {do: "GET /apis/${group}/v1/namespaces/x/nothings"}
- case: OpenAPI
  steps:
  - {do: GET /openapi/v3, at: [paths.x]}
  - {do: GET /openapi/v2, at: [swagger], headers: {Accept: application/json}}
  - {do: GET /openapi/v3/nothing}
  - {do: "GET /openapi/v3/apis/${item}", at: [openapi], each: [apps/v1, batch/v1, rbac.authorization.k8s.io/v1, apiextensions.k8s.io/v1, coordination.k8s.io/v1]}
  - {do: GET /openapi/v3/apis/apps/v1, at: [components.schemas.io~1k8s~1api~1apps~1v1~1DeploymentStrategy.properties.type.type]}
