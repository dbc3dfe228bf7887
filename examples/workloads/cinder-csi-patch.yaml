# Adds the agent to the controller of the chart openstack-cinder-csi 2.36. This is not tested.
# Replace WORKLOAD_URL (twice) and REGISTRY, and follow README.md.
spec:
  template:
    spec:
      securityContext: {fsGroup: 65532}
      initContainers:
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
      containers:
        - name: cinder-csi-plugin
          env:
            - {name: CLOUD_CONFIG, value: /etc/workload/cloud.conf}
          volumeMounts:
            - {name: openstack, mountPath: /run/openstack, readOnly: true}
            - {name: workload-config, mountPath: /etc/workload, readOnly: true}
      volumes:
        - name: workload-config
          configMap: {name: cinder-csi-workload}
        - name: openstack
          emptyDir: {medium: Memory}
        - name: workload-token
          projected:
            sources:
              - serviceAccountToken: {path: token, audience: WORKLOAD_URL, expirationSeconds: 600}
