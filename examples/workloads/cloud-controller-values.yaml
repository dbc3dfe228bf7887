# Values that add the agent to the chart openstack-cloud-controller-manager 2.36. This is not tested.
# Replace WORKLOAD_URL (twice) and REGISTRY, and follow README.md.
# Each list replaces the chart's default, so add any host paths that you need.
# The guide creates this Secret. With cloudConfig, Helm would keep an installation's auth-url and credential.
secret: {enabled: true, create: false, name: cloud-controller-workload}
podSecurityContext: {runAsUser: 1001, fsGroup: 65532}
extraInitContainers:
  - name: openstack-login
    image: REGISTRY/moorage/agent:0.9.0
    restartPolicy: Always
    args: [WORKLOAD_URL, --token-file=/run/workload/token, --dir=/run/openstack]
    startupProbe:
      exec: {command: [test, -s, /run/openstack/clouds.yaml]}
      periodSeconds: 1
      failureThreshold: 60
    resources:
      requests: {cpu: 10m, memory: 32Mi}
      limits: {memory: 64Mi}
    securityContext:
      runAsNonRoot: true
      readOnlyRootFilesystem: true
      allowPrivilegeEscalation: false
      capabilities: {drop: [ALL]}
      seccompProfile: {type: RuntimeDefault}
    volumeMounts:
      - {name: workload-token, mountPath: /run/workload, readOnly: true}
      - {name: openstack, mountPath: /run/openstack}
extraVolumeMounts:
  - {name: openstack, mountPath: /run/openstack, readOnly: true}
extraVolumes:
  - name: openstack
    emptyDir: {medium: Memory}
  - name: workload-token
    projected:
      sources:
        - serviceAccountToken: {path: token, audience: WORKLOAD_URL, expirationSeconds: 600}
