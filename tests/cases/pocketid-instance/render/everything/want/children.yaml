apiVersion: v1
kind: Secret
metadata:
  name: main-held-encryption-key
  namespace: pocket-id
  labels:
    team: id
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
    managed-by: pocket-id-operator
  annotations:
    example.org/owner: id
  ownerReferences:
  - apiVersion: pocketid.internal/v1alpha1
    kind: PocketIDInstance
    name: main
    uid: the-uid
    controller: false
    blockOwnerDeletion: true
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
    team: id
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
    managed-by: pocket-id-operator
  annotations:
    example.org/owner: id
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
kind: Secret
metadata:
  name: main-settings
  namespace: pocket-id
  labels:
    team: id
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
    managed-by: pocket-id-operator
  annotations:
    example.org/owner: id
  ownerReferences:
  - apiVersion: pocketid.internal/v1alpha1
    kind: PocketIDInstance
    name: main
    uid: the-uid
    controller: true
    blockOwnerDeletion: true
type: Opaque
data:
  AUDIT_LOG_STREAM_KEY: a2V5LW9mLWEtc2VjcmV0
  AUDIT_LOG_STREAM_URL: aHR0cHM6Ly9zaWVtLmV4YW1wbGUub3Jn
  DB_CONNECTION_STRING: dXJsLW9mLWEtc2VjcmV0
  LDAP_BIND_PASSWORD: cGFzc3dvcmQtb2YtYS1zZWNyZXQ=
  MAXMIND_LICENSE_KEY: a2V5LW9mLWEtc2VjcmV0
  S3_ACCESS_KEY_ID: aWQtb2YtYS1zZWNyZXQ=
  S3_SECRET_ACCESS_KEY: a2V5LW9mLWEtc2VjcmV0
  SMTP_PASSWORD: cGFzc3dvcmQtb2YtYS1zZWNyZXQ=
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: main-data
  namespace: pocket-id
  labels:
    team: id
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
    managed-by: pocket-id-operator
  annotations:
    example.org/owner: id
  ownerReferences:
  - apiVersion: pocketid.internal/v1alpha1
    kind: PocketIDInstance
    name: main
    uid: the-uid
    controller: false
    blockOwnerDeletion: true
spec:
  accessModes:
  - ReadWriteOncePod
  resources:
    requests:
      storage: 2Gi
  storageClassName: fast
---
apiVersion: v1
kind: Service
metadata:
  name: main
  namespace: pocket-id
  labels:
    team: id
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
    managed-by: pocket-id-operator
  annotations:
    example.org/owner: id
  ownerReferences:
  - apiVersion: pocketid.internal/v1alpha1
    kind: PocketIDInstance
    name: main
    uid: the-uid
    controller: true
    blockOwnerDeletion: true
spec:
  type: LoadBalancer
  selector:
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
  ports:
  - name: http
    port: 1411
    targetPort: http
    protocol: TCP
    appProtocol: https
  - name: metrics
    port: 9000
    targetPort: metrics
    protocol: TCP
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: main
  namespace: pocket-id
  labels:
    team: id
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
    managed-by: pocket-id-operator
  annotations:
    example.org/owner: id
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
        team: id
        app.kubernetes.io/name: pocket-id
        app.kubernetes.io/instance: main
        managed-by: pocket-id-operator
      annotations:
        example.org/owner: id
        pocketid.internal/static-api-key-hash: 51215502af145dcb
        pocketid.internal/settings-hash: f2e5680cabd94727
        moorage.internal/listen-env: HOST,OTEL_EXPORTER_PROMETHEUS_HOST
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 2000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 30
      containers:
      - name: pocket-id
        image: pocket-id:v3.6.0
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
        - name: OTEL_EXPORTER_PROMETHEUS_HOST
          value: 0.0.0.0
        - name: APP_URL
          value: https://id.example.org
        - name: INTERNAL_APP_URL
          value: http://id.pocket-id.svc:1411
        - name: PREVIOUS_APP_URL
          value: https://login.example.com
        - name: DB_CONNECTION_STRING
          valueFrom:
            secretKeyRef:
              name: main-settings
              key: DB_CONNECTION_STRING
        - name: FILE_BACKEND
          value: s3
        - name: S3_BUCKET
          value: b
        - name: S3_REGION
          value: eu
        - name: S3_ENDPOINT
          value: https://s3.example.org
        - name: S3_ACCESS_KEY_ID
          valueFrom:
            secretKeyRef:
              name: main-settings
              key: S3_ACCESS_KEY_ID
        - name: S3_SECRET_ACCESS_KEY
          valueFrom:
            secretKeyRef:
              name: main-settings
              key: S3_SECRET_ACCESS_KEY
        - name: S3_FORCE_PATH_STYLE
          value: 'true'
        - name: S3_DISABLE_DEFAULT_INTEGRITY_CHECKS
          value: 'true'
        - name: CACHE_PATH
          value: /cache
        - name: SMTP_HOST
          value: mail.example.org
        - name: SMTP_PORT
          value: '465'
        - name: SMTP_FROM
          value: id@example.org
        - name: SMTP_USER
          value: id
        - name: SMTP_PASSWORD
          valueFrom:
            secretKeyRef:
              name: main-settings
              key: SMTP_PASSWORD
        - name: SMTP_TLS
          value: tls
        - name: SMTP_SKIP_CERT_VERIFY
          value: 'false'
        - name: EMAIL_LOGIN_NOTIFICATION_ENABLED
          value: 'true'
        - name: EMAIL_LOGIN_NOTIFICATION_MODE
          value: always
        - name: EMAIL_ONE_TIME_ACCESS_AS_ADMIN_ENABLED
          value: 'true'
        - name: EMAIL_ONE_TIME_ACCESS_AS_UNAUTHENTICATED_ENABLED
          value: 'false'
        - name: EMAIL_API_KEY_EXPIRATION_ENABLED
          value: 'true'
        - name: EMAIL_VERIFICATION_ENABLED
          value: 'true'
        - name: EMAIL_VERIFICATION
          value: optional
        - name: EMAIL_LOGIN_CODES
          value: optIn
        - name: EMAIL_LOGIN_CODES_FOR_ADMINS
          value: 'true'
        - name: LDAP_ENABLED
          value: 'true'
        - name: LDAP_URL
          value: ldaps://directory.example.org
        - name: LDAP_BIND_DN
          value: cn=reader
        - name: LDAP_BIND_PASSWORD
          valueFrom:
            secretKeyRef:
              name: main-settings
              key: LDAP_BIND_PASSWORD
        - name: LDAP_BASE
          value: dc=example,dc=org
        - name: LDAP_USER_SEARCH_FILTER
          value: (a=b)
        - name: LDAP_USER_GROUP_SEARCH_FILTER
          value: (c=d)
        - name: LDAP_ADMIN_GROUP_NAME
          value: admins
        - name: LDAP_SKIP_CERT_VERIFY
          value: 'false'
        - name: LDAP_SOFT_DELETE_USERS
          value: 'true'
        - name: LDAP_ALLOW_PROFILE_PICTURE_OVERRIDE
          value: 'true'
        - name: LDAP_ATTRIBUTE_USER_UNIQUE_IDENTIFIER
          value: uuid
        - name: LDAP_ATTRIBUTE_USER_USERNAME
          value: uid
        - name: LDAP_ATTRIBUTE_USER_EMAIL
          value: mail
        - name: LDAP_ATTRIBUTE_USER_FIRST_NAME
          value: givenName
        - name: LDAP_ATTRIBUTE_USER_LAST_NAME
          value: sn
        - name: LDAP_ATTRIBUTE_USER_DISPLAY_NAME
          value: cn
        - name: LDAP_ATTRIBUTE_USER_PROFILE_PICTURE
          value: photo
        - name: LDAP_ATTRIBUTE_USER_LANGUAGE
          value: lang
        - name: LDAP_ATTRIBUTE_GROUP_MEMBER
          value: member
        - name: LDAP_ATTRIBUTE_GROUP_UNIQUE_IDENTIFIER
          value: uuid
        - name: LDAP_ATTRIBUTE_GROUP_NAME
          value: cn
        - name: LOG_LEVEL
          value: debug
        - name: LOG_JSON
          value: 'true'
        - name: LOG_QUERY_ARGS
          value: 'false'
        - name: APP_NAME
          value: Id
        - name: ACCENT_COLOR
          value: '#fff'
        - name: APPEARANCE
          value: '{"layout": "classic"}'
        - name: LOGO_LIGHT_PATH
          value: /brand/light.svg
        - name: LOGO_DARK_PATH
          value: /brand/dark.svg
        - name: EMAIL_LOGO_PATH
          value: /brand/email.png
        - name: SQUARE_LOGO_PATH
          value: /brand/square.png
        - name: FAVICON_PATH
          value: /brand/favicon.ico
        - name: FONT_PATH
          value: /brand/title.woff2
        - name: BACKGROUND_IMAGE_PATH
          value: /brand/background.jpg
        - name: DEFAULT_PROFILE_PICTURE_PATH
          value: /brand/user.png
        - name: ICON_LIBRARY_URL
          value: disabled
        - name: HOME_PAGE_URL
          value: /apps
        - name: DISABLE_ANIMATIONS
          value: 'true'
        - name: UI_CONFIG_DISABLED
          value: 'true'
        - name: ALLOW_INSECURE_CALLBACK_URLS
          value: 'false'
        - name: DEVICE_LOGIN_ENABLED
          value: 'false'
        - name: ENABLED_FEATURES
          value: '["ldap"]'
        - name: AUDIT_LOG_STREAM_URL
          valueFrom:
            secretKeyRef:
              name: main-settings
              key: AUDIT_LOG_STREAM_URL
        - name: AUDIT_LOG_STREAM_KEY
          valueFrom:
            secretKeyRef:
              name: main-settings
              key: AUDIT_LOG_STREAM_KEY
        - name: AUDIT_LOG_STREAM_AUTH_HEADER
          value: X-Key
        - name: AUDIT_LOG_STREAM_FORMAT
          value: json
        - name: TRUSTED_PLATFORM
          value: CF-Connecting-IP
        - name: EMAILS_VERIFIED
          value: 'true'
        - name: REQUIRE_USER_EMAIL
          value: 'false'
        - name: ALLOW_OWN_ACCOUNT_EDIT
          value: 'false'
        - name: ALLOW_USER_SIGNUPS
          value: withToken
        - name: SESSION_DURATION
          value: '30'
        - name: SIGNUP_DEFAULT_CUSTOM_CLAIMS
          value: '[]'
        - name: SIGNUP_DEFAULT_USER_GROUP_IDS
          value: '["staff"]'
        - name: OUTBOUND_ALLOWED_HOSTS_CLIENT_LOGO
          value: icons.example.org,*.cdn.example.org
        - name: OUTBOUND_ALLOWED_HOSTS_CLIENT_METADATA
          value: 10.0.0.0/8
        - name: OUTBOUND_ALLOWED_HOSTS_LDAP_PICTURE
          value: private
        - name: OUTBOUND_ALLOWED_HOSTS_SCIM
          value: none
        - name: OUTBOUND_ALLOWED_HOSTS_BACKCHANNEL_LOGOUT
          value: private,loopback
        - name: OUTBOUND_ALLOWED_HOSTS_FEDERATED_JWKS
          value: 192.0.2.1
        - name: OUTBOUND_ALLOWED_HOSTS_APPLICATION_IMAGE
          value: assets.example.org
        - name: MAXMIND_LICENSE_KEY
          valueFrom:
            secretKeyRef:
              name: main-settings
              key: MAXMIND_LICENSE_KEY
        - name: CLOUDFLARE_LOCATION_HEADERS
          value: 'true'
        - name: GEOLITE_DB_PATH
          value: /data/geo.mmdb
        - name: GEOLITE_DB_URL
          value: https://geo.example.org/%s
        - name: AUDIT_LOG_RETENTION_DAYS
          value: '30'
        - name: ANALYTICS_DISABLED
          value: 'true'
        - name: VERSION_CHECK_DISABLED
          value: 'true'
        - name: DISABLE_RATE_LIMITING
          value: 'true'
        - name: LOCAL_IPV6_RANGES
          value: fd00::/8
        - name: TRUST_PROXY
          value: 'true'
        - name: TZ
          value: Europe/Berlin
        - name: CIMD_URL_ALLOWLIST
          value: '["https://apps.example.org/*"]'
        - name: OTEL_METRICS_EXPORTER
          value: prometheus
        - name: OTEL_EXPORTER_PROMETHEUS_PORT
          value: '9000'
        - name: OTEL_TRACES_EXPORTER
          value: otlp
        - name: OTEL_EXPORTER_OTLP_ENDPOINT
          value: http://collector:4318
        - name: WEBAUTHN_USER_VERIFICATION
          value: required
        - name: WEBAUTHN_ALLOW_SYNCED_PASSKEYS
          value: 'false'
        - name: WEBAUTHN_ATTESTATION
          value: l1
        - name: ALLOWED_FRAME_ANCESTORS
          value: https://a.example.org,https://b.example.org
        - name: FIDO_MDS_URL
          value: disabled
        - name: FIDO_CMDS_URL
          value: disabled
        - name: UPLOAD_PATH
          value: /data/uploads
        - name: TLS_CERT_FILE
          value: /etc/pocket-id/tls/tls.crt
        - name: TLS_KEY_FILE
          value: /etc/pocket-id/tls/tls.key
        - name: CLUSTER_ADDRESS
          value: $(POD_IP)
        - name: SMTP_ENABLED
          value: 'true'
        ports:
        - name: http
          containerPort: 1411
          protocol: TCP
        - name: metrics
          containerPort: 9000
          protocol: TCP
        volumeMounts:
        - name: data
          mountPath: /data
          subPath: id
        - name: cache
          mountPath: /cache
        - name: tmp
          mountPath: /tmp
        - name: tls
          mountPath: /etc/pocket-id/tls
          readOnly: true
        - name: brand
          mountPath: /brand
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
            scheme: HTTPS
          timeoutSeconds: 5
          periodSeconds: 2
          failureThreshold: 300
        readinessProbe:
          httpGet:
            path: /healthz
            port: http
        livenessProbe:
          httpGet:
            path: /healthz
            port: http
        resources:
          requests:
            cpu: 50m
            memory: 64Mi
      volumes:
      - name: brand
        configMap:
          name: brand
      - name: data
        persistentVolumeClaim:
          claimName: main-data
      - name: cache
        persistentVolumeClaim:
          claimName: main-cache
      - name: tmp
        emptyDir: {}
      - name: tls
        secret:
          secretName: id-tls
          defaultMode: 288
      hostUsers: false
  serviceName: main
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: id
  namespace: pocket-id
  labels:
    a: b
    team: id
    app.kubernetes.io/name: pocket-id
    app.kubernetes.io/instance: main
    managed-by: pocket-id-operator
  annotations:
    example.org/owner: id
    c: d
  ownerReferences:
  - apiVersion: pocketid.internal/v1alpha1
    kind: PocketIDInstance
    name: main
    uid: the-uid
    controller: true
    blockOwnerDeletion: true
spec:
  rules: []
  parentRefs:
  - name: gateway
  hostnames:
  - id.example.org
