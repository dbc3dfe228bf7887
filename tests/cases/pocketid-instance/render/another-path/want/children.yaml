apiVersion: v1
kind: Secret
metadata:
  name: main-held-encryption-key
  namespace: pocket-id
  labels:
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
    managed-by: pocket-id-operator
type: Opaque
immutable: true
data:
  token: dGhlLWVuY3J5cHRpb24ta2V5LW9mLXRoZS1jYXNl
---
apiVersion: v1
kind: Secret
metadata:
  name: main-static-api-key
  namespace: pocket-id
  labels:
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
    managed-by: pocket-id-operator
  ownerReferences:
  - apiVersion: pocketid.internal/v1alpha1
    kind: PocketIDInstance
    name: main
    uid: the-uid
    controller: true
    blockOwnerDeletion: true
type: Opaque
data:
  token: dGhlLWFwaS1rZXktb2YtdGhlLWNhc2U=
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: main-data
  namespace: pocket-id
  labels:
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
    managed-by: pocket-id-operator
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 1Gi
---
apiVersion: v1
kind: Service
metadata:
  name: main
  namespace: pocket-id
  labels:
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
    managed-by: pocket-id-operator
  ownerReferences:
  - apiVersion: pocketid.internal/v1alpha1
    kind: PocketIDInstance
    name: main
    uid: the-uid
    controller: true
    blockOwnerDeletion: true
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
  ports:
  - name: http
    port: 1411
    targetPort: http
    protocol: TCP
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: main
  namespace: pocket-id
  labels:
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
    managed-by: pocket-id-operator
  ownerReferences:
  - apiVersion: pocketid.internal/v1alpha1
    kind: PocketIDInstance
    name: main
    uid: the-uid
    controller: true
    blockOwnerDeletion: true
spec:
  replicas: 1
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: pocket-id
      app.kubernetes.io/instance: main
  template:
    metadata:
      labels:
        app.kubernetes.io/name: pocket-id
        app.kubernetes.io/instance: main
        managed-by: pocket-id-operator
      annotations:
        pocketid.internal/static-api-key-hash: 51215502af145dcb
        moorage.internal/listen-env: HOST,OTEL_EXPORTER_PROMETHEUS_HOST
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 30
      containers:
      - name: pocket-id
        image: pocket-id
        env:
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: HOST
          value: 0.0.0.0
        - name: PORT
          value: '1411'
        - name: ACTORS_HOST
          value: $(POD_IP)
        - name: ENCRYPTION_KEY
          valueFrom:
            secretKeyRef:
              name: main-held-encryption-key
              key: token
        - name: STATIC_API_KEY
          valueFrom:
            secretKeyRef:
              name: main-static-api-key
              key: token
        - name: ANALYTICS_DISABLED
          value: 'false'
        - name: VERSION_CHECK_DISABLED
          value: 'false'
        - name: DISABLE_RATE_LIMITING
          value: 'false'
        - name: UI_CONFIG_DISABLED
          value: 'true'
        - name: UPLOAD_PATH
          value: /srv/id/uploads
        - name: DB_CONNECTION_STRING
          value: /srv/id
        - name: GEOLITE_DB_PATH
          value: /srv/id/GeoLite2-City.mmdb
        - name: CLUSTER_ADDRESS
          value: $(POD_IP)
        - name: SESSION_DURATION
          value: '60'
        ports:
        - name: http
          containerPort: 1411
          protocol: TCP
        volumeMounts:
        - name: data
          mountPath: /srv/id/
        - name: cache
          mountPath: /app/cache
        - name: tmp
          mountPath: /tmp
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        startupProbe:
          httpGet:
            path: /livez
            port: http
          timeoutSeconds: 5
          periodSeconds: 2
          failureThreshold: 300
        readinessProbe:
          httpGet:
            path: /healthz
            port: http
          timeoutSeconds: 5
          periodSeconds: 5
          failureThreshold: 3
        livenessProbe:
          httpGet:
            path: /livez
            port: http
          timeoutSeconds: 5
          periodSeconds: 20
          failureThreshold: 3
        resources:
          requests:
            cpu: 50m
            memory: 64Mi
          limits:
            cpu: '1'
            memory: 512Mi
      volumes:
      - name: data
        persistentVolumeClaim:
          claimName: main-data
      - name: cache
        emptyDir: {}
      - name: tmp
        emptyDir: {}
  strategy:
    type: Recreate
