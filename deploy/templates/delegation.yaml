{{- $service := .Values.delegationService | default dict }}
{{- if $service.enabled }}
{{- $conf := include "moorage.delegation.conf" . | trim }}
# The service needs no Kubernetes API access. This account only identifies it to SPIRE.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: moorage-delegation
  namespace: {{ .Release.Namespace }}
  labels: {{- include "moorage.delegation.labels" . | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: moorage-delegation
  namespace: {{ .Release.Namespace }}
  labels: {{- include "moorage.delegation.labels" . | nindent 4 }}
data:
  delegation.conf: | {{- $conf | nindent 4 }}
{{- if gt (int $service.replicas) 1 }}
---
# Its name resolves to the ready pods. A pod with a fault becomes unready only if one of these is healthy.
apiVersion: v1
kind: Service
metadata:
  name: moorage-delegation-peers
  namespace: {{ .Release.Namespace }}
  labels: {{- include "moorage.delegation.labels" . | nindent 4 }}
spec:
  clusterIP: None
  selector: {{- include "moorage.delegation.selector" . | nindent 4 }}
  ports:
    - {name: health, port: 8080, targetPort: metrics}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: moorage-delegation
  namespace: {{ .Release.Namespace }}
  labels: {{- include "moorage.delegation.labels" . | nindent 4 }}
  {{- with $service.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.service.type }}
  selector: {{- include "moorage.delegation.selector" . | nindent 4 }}
  ports:
    - {name: public, port: 8443, targetPort: public}
    - {name: internal, port: 8444, targetPort: internal}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: moorage-delegation
  namespace: {{ .Release.Namespace }}
  labels: {{- include "moorage.delegation.labels" . | nindent 4 }}
spec:
  replicas: {{ if ($service.restore).backup }}0{{ else }}{{ $service.replicas }}{{ end }}
  serviceName: moorage-delegation
  podManagementPolicy: Parallel
  minReadySeconds: 3
  selector:
    matchLabels: {{- include "moorage.delegation.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "moorage.delegation.labels" . | nindent 8 }}
        {{- with $service.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        checksum/config: {{ sha256sum $conf | quote }}
        {{- with $service.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: moorage-delegation
      enableServiceLinks: false
      {{- include "moorage.scheduling" (list . $service) | nindent 6 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "moorage.delegation.selector" . | nindent 14 }}
      securityContext:
        {{- include "moorage.podSecurityContext" . | nindent 8 }}
        # Otherwise the kubelet makes every file group-writable at each start.
        fsGroupChangePolicy: OnRootMismatch
      {{- if $service.createStore }}
      initContainers:
        - name: create-store
          args: [delegation, init, /etc/moorage/delegation]
          {{- include "moorage.delegation.container" . | nindent 10 }}
      {{- end }}
      containers:
        - name: delegation
          args: [delegation, serve]
          {{- include "moorage.delegation.container" . | nindent 10 }}
          ports:
            - {name: public, containerPort: 8443}
            - {name: internal, containerPort: 8444}
            - {name: metrics, containerPort: 8080}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            # A pod leaves the Service only if another can do better: Keystone's tokens and logins need no store or disk.
            httpGet: {path: {{ ternary "/readyz/node" "/healthz" (gt (int $service.replicas) 1) }}, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            # Keep serving until every node has removed this pod from the Service.
            preStop: {exec: {command: [sleep, "5"]}}
      volumes: {{- include "moorage.delegation.volumes" . | nindent 8 }}
  volumeClaimTemplates:
    # The API server adds apiVersion and kind, so Argo CD would report a difference without them.
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $service.volume.storageClassName }}
        storageClassName: {{ trimSuffix "-" . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ $service.volume.size | quote }}}
{{- if gt (int $service.replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: moorage-delegation
  namespace: {{ .Release.Namespace }}
  labels: {{- include "moorage.delegation.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "moorage.delegation.selector" . | nindent 6 }}
{{- end }}
{{- end }}
