{{- $selected := include "moorage.selected" . | fromYaml }}
{{- if $selected.kinds }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: moorage
  namespace: {{ .Release.Namespace }}
  labels: {{- include "moorage.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {{- include "moorage.selector" . | nindent 6 }}
  # Lets the Service route to a new pod before an old one is stopped.
  minReadySeconds: 3
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  template:
    metadata:
      labels:
        {{- include "moorage.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: moorage
      {{- include "moorage.scheduling" (list . .Values) | nindent 6 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          # Pods that a rollout is about to replace do not count.
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {{- include "moorage.selector" . | nindent 14 }}
      securityContext: {{- include "moorage.podSecurityContext" . | nindent 8 }}
      containers:
        - name: operator
          image: {{ include "moorage.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - run
            - --metrics-bind=*:8080
            - --health-bind=*:8081
            - --workers={{ .Values.workers }}
            - --resync={{ .Values.resync }}
            {{- with .Values.probeInterval }}
            - --probe-interval={{ . }}
            {{- end }}
            # The API server keeps sending admission requests to a terminating pod for a few seconds.
            - --shutdown-delay=10s
            {{- if not $selected.everything }}
            {{- range $selected.names }}
            - --systems={{ . }}
            {{- end }}
            {{- end }}
            {{- range .Values.kinds }}
            - --kinds={{ . }}
            {{- end }}
            {{- if ne (include "moorage.clusterDomain" .) "cluster.local" }}
            - --cluster-domain={{ .Values.clusterDomain }}
            {{- end }}
            {{- with .Values.watchNamespace }}
            - --namespace={{ . }}
            {{- end }}
            {{- with .Values.clustersNamespace }}
            - --clusters-namespace={{ . }}
            {{- end }}
            {{- with .Values.federationMetadataAllowCIDRs }}
            - --federation-metadata-allow-cidrs={{ join "," . }}
            {{- end }}
            {{- if not .Values.webhooks.enabled }}
            - --no-webhooks
            {{- else }}
            - --webhook-bind=*:9443
            {{- if .Values.webhooks.certManagerIssuer }}
            - --webhook-certificates=/etc/moorage/webhook
            {{- end }}
            {{- end }}
          env:
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            {{- $variables := dict "autoGenerateLogos" "AUTOGENERATE_LOGOS" "defaultLogoUrl" "DEFAULT_LOGO_URL" "defaultDarkLogoUrl" "DEFAULT_DARK_LOGO_URL" "defaultPocketIdImage" "POCKET_ID_IMAGE" }}
            {{- $overridden := list }}
            {{- range .Values.env }}{{ $overridden = append $overridden .name }}{{ end }}
            {{- range $key, $value := .Values.operator }}
            {{- if and (hasKey $variables $key) (not (has (get $variables $key) $overridden)) }}
            - name: {{ get $variables $key }}
              value: {{ $value | toString | quote }}
            {{- end }}
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: metrics, containerPort: 8080}
            - {name: health, containerPort: 8081}
            {{- if .Values.webhooks.enabled }}
            - {name: webhooks, containerPort: 9443}
            {{- end }}
          livenessProbe:
            httpGet: {path: /healthz, port: health}
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: health}
            periodSeconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- include "moorage.securityContext" . | nindent 12 }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- if and .Values.webhooks.enabled .Values.webhooks.certManagerIssuer }}
            - {name: webhook, mountPath: /etc/moorage/webhook, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
        {{- if and .Values.webhooks.enabled .Values.webhooks.certManagerIssuer }}
        - {name: webhook, secret: {secretName: moorage-webhook}}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- if gt (int .Values.replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: moorage
  namespace: {{ .Release.Namespace }}
  labels: {{- include "moorage.labels" . | nindent 4 }}
spec:
  minAvailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "moorage.selector" . | nindent 6 }}
{{- end }}
{{- end }}
