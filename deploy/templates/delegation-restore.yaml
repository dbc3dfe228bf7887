{{- $service := .Values.delegationService | default dict }}
{{- $restore := $service.restore | default dict }}
{{- if and $service.enabled $restore.backup }}
{{- $claims := $restore.claims | default list }}
{{- if not $claims }}
{{- range until (int $service.replicas) }}
{{- $claims = append $claims (print "data-moorage-delegation-" .) }}
{{- end }}
{{- end }}
{{- if not $claims }}
{{- fail "delegationService.restore.claims: there are no replicas whose claims to read. List the claims, or set replicas" }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so corrected values create another.
  name: moorage-delegation-restore-{{ list .Values .Chart.Version | toJson | sha256sum | trunc 8 }}
  namespace: {{ .Release.Namespace }}
  labels: {app.kubernetes.io/name: moorage-delegation-restore}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/name: moorage-delegation-restore
        {{- with $service.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- with $service.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      serviceAccountName: moorage-delegation
      enableServiceLinks: false
      {{- include "moorage.scheduling" (list . $service) | nindent 6 }}
      securityContext:
        {{- include "moorage.podSecurityContext" . | nindent 8 }}
        fsGroupChangePolicy: OnRootMismatch
      initContainers:
        # The replicas get 30 seconds to stop. After another minute, no clock difference can make a JWT-SVID that they
        # accepted look newer than the restore.
        - name: wait
          command: [sleep, "90"]
          {{- include "moorage.delegation.container" . | nindent 10 }}
      containers:
        - name: restore
          args:
            - delegation
            - restore
            - {{ $restore.backup | quote }}
            - --audit-directory=/var/lib/moorage/audit
            {{- range rest $claims }}
            - {{ print "--audit-directory=/mnt/" . "/audit" | quote }}
            {{- end }}
            {{- range $restore.auditDirectories }}
            - {{ print "--audit-directory=" . | quote }}
            {{- end }}
            {{- range $restore.retireNodes }}
            - {{ print "--retire-node=" . | quote }}
            {{- end }}
            {{- if $restore.acceptLostRevocations }}
            - --accept-lost-revocations
            {{- end }}
          {{- include "moorage.delegation.container" . | nindent 10 }}
            {{- range $index, $claim := rest $claims }}
            - {name: other-data-{{ $index }}, mountPath: {{ print "/mnt/" $claim | quote }}, readOnly: true}
            {{- end }}
      volumes:
        {{- include "moorage.delegation.volumes" . | nindent 8 }}
        - {name: data, persistentVolumeClaim: {claimName: {{ first $claims | quote }}}}
        {{- range $index, $claim := rest $claims }}
        - {name: other-data-{{ $index }}, persistentVolumeClaim: {claimName: {{ $claim | quote }}}}
        {{- end }}
{{- end }}
