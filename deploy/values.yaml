# The image of the operator and the delegation service, from `make images`. A digest (sha256:...) takes priority over
# the tag. An empty tag means the chart's version.
image:
  repository: moorage
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Operator replicas. One leads and the others wait for its Lease. All of them serve the webhooks.
replicas: 2

# A disabled system gets no controllers, webhooks or RBAC rules. Disable all four to run only `delegationService`.
systems:
  keystone: true
  cinder: true
  pocketid: true
  # The controller of DelegatableService resources. See `delegationService` for the service itself.
  delegation: true

# Reconcile only these kinds. Empty means all kinds of the enabled systems.
kinds: []

# Manage only this namespace. The operator then gets a Role there instead of cluster-wide access.
watchNamespace: ""

# Namespace of the Secrets that register target clusters. Only administrators should have access to it.
clustersNamespace: c5c3-clusters
# With `watchNamespace`, set this to let the operator read those Secrets. The namespace must exist.
clustersNamespaceAccess: false

# Add the ClusterRoles moorage-view and moorage-edit to the cluster's `view`, `edit` and `admin`, so that a namespace's editors can
# create Moorage's resources there. If false, bind the two roles yourself.
aggregateClusterRoles: true

# The cluster's DNS domain.
clusterDomain: cluster.local

# Concurrent reconciles per kind.
workers: 8
# Interval at which Keystones, Cinders and their backends are reconciled again. For Pocket-ID, set RESYNC_INTERVAL in `env`.
resync: 10m
# Interval between health checks. Empty means two minutes.
probeInterval: ""

# Non-public networks (CIDRs) in which the operator may fetch provider metadata and call an ExternalKeystone.
federationMetadataAllowCIDRs: []

webhooks:
  # Without webhooks, the CRDs' own rules still apply, and other errors appear in a resource's status.
  enabled: true
  # An Issuer or ClusterIssuer of cert-manager that signs the webhooks' certificate.
  # If empty, the operator generates and renews one.
  certManagerIssuer: ""
  certManagerIssuerKind: Issuer
  # The API group of an external issuer, such as awspca.cert-manager.io for the kind AWSPCAClusterIssuer.
  certManagerIssuerGroup: ""

# Defaults for Pocket-ID resources. A variable of the same purpose in `env` takes priority.
operator:
  # Set this to false if every PocketIDInstance has spec.external. The Pocket-ID system then gets no rights to Deployments,
  # StatefulSets, Services, volume claims, HTTPRoutes or Pods.
  deployPocketId: true
  # Whether clients without spec.logo.autoGenerate get the default logos. Uploaded logos are kept.
  autoGenerateLogos: true
  # {{name}} is the client's spec.logo.nameOverride or its name. "" disables that side.
  defaultLogoUrl: "https://cdn.jsdelivr.net/gh/homarr-labs/dashboard-icons/png/{{name}}.png"
  defaultDarkLogoUrl: "https://cdn.jsdelivr.net/gh/homarr-labs/dashboard-icons/png/{{name}}-light.png"
  # Server image for instances without spec.image. A running server keeps its minor version until you set spec.image.
  defaultPocketIdImage: "ghcr.io/pocket-id/pocket-id:v3.6.0"

# Further environment variables of the operator: RESYNC_INTERVAL, TZ and others (docs/reference/pocketid.md, "Operator settings"), SSL_CERT_FILE.
# Proxies are not used, whatever is set.
env: []
# Further volumes of the operator, such as a ConfigMap with the CA file that SSL_CERT_FILE names.
extraVolumes: []
extraVolumeMounts: []

resources:
  requests: {cpu: 50m, memory: 128Mi}
  limits: {memory: 512Mi}
nodeSelector: {}
tolerations: []
affinity: {}
# Also applies to the delegation service.
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# Leave runAsUser, runAsGroup and fsGroup out of the operator's and the delegation service's pods, for a platform that assigns
# them, such as OpenShift. Otherwise all three are 65532. The delegation service cannot read its files without an fsGroup.
platformAssignsUIDs: false

# The delegation service. See docs/delegation/helm.md.
delegationService:
  enabled: false
  # More than one replica needs etcd in `config.storage`.
  replicas: 1
  # Set this for the first installation only. Afterwards, a missing store is an error instead of a new, empty store.
  createStore: false
  # The name of the SQLite store on the claim. A restore needs a new one.
  storeFile: delegation.db
  # While `backup` is set, the replicas stop and a Job restores that file. See docs/delegation/helm.md.
  restore:
    backup: ""
    # The claims whose audit logs the Job reads; by default, those of all replicas. The first is /var/lib/moorage.
    claims: []
    # The options of `moorage delegation restore`.
    auditDirectories: []
    retireNodes: []
    acceptLostRevocations: false
  # A Secret in the release's namespace. Each key becomes a file that `config` can refer to by name.
  secretName: moorage-delegation
  # The options of delegation.conf by section. See docs/reference/delegation-configuration.md.
  config:
    oauth2: {}
    keystone: {username: delegation, password_file: keystone-password}
    # Leave it and `oauth2.internal_endpoint` empty if only users and workloads get grants.
    spiffe: {}
    storage: {master_key_file: master.key}
  # Each replica's claim holds its audit log, and the store unless that is etcd. Uninstalling keeps the claims.
  # An empty class means the cluster's default, and "-" means no class.
  volume: {size: 10Gi, storageClassName: ""}
  service: {type: ClusterIP, annotations: {}}
  # For the SPIFFE Workload API socket, a trust bundle or certificates.
  extraVolumes: []
  extraVolumeMounts: []
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 512Mi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  podLabels: {}
  podAnnotations: {}

monitoring:
  # Both need the Prometheus Operator's kinds.
  podMonitor: false
  alertRules: false
  labels: {}
