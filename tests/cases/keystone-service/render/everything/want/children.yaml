apiVersion: v1
kind: Secret
metadata:
  name: keystone-db-connection
  namespace: openstack
  labels:
    app.kubernetes.io/name: keystone
    app.kubernetes.io/instance: keystone
    app.kubernetes.io/managed-by: keystone-operator
  ownerReferences:
  - apiVersion: keystone.openstack.c5c3.io/v1alpha1
    kind: Keystone
    name: keystone
    uid: 5f1d9e5c-0c0b-4d0e-9d3c-0f8b5e8a7a11
    controller: true
    blockOwnerDeletion: true
type: Opaque
data:
  connection: bXlzcWwrcHlteXNxbDovL2tleXN0b25lOnAlNDBzcyUyRnclM0FyZEBkYi5hY21lLnRlc3Q6MzMwNi9rZXlzdG9uZT9jaGFyc2V0PXV0Zjg=
---
apiVersion: v1
kind: Secret
metadata:
  name: keystone-bootstrap
  namespace: openstack
  labels:
    app.kubernetes.io/name: keystone
    app.kubernetes.io/instance: keystone
    app.kubernetes.io/managed-by: keystone-operator
  ownerReferences:
  - apiVersion: keystone.openstack.c5c3.io/v1alpha1
    kind: Keystone
    name: keystone
    uid: 5f1d9e5c-0c0b-4d0e-9d3c-0f8b5e8a7a11
    controller: true
    blockOwnerDeletion: true
type: Opaque
data:
  password: czNjcmV0LWFkbWlu
---
apiVersion: v1
kind: Service
metadata:
  name: keystone
  namespace: openstack
  labels:
    app.kubernetes.io/name: keystone
    app.kubernetes.io/instance: keystone
    app.kubernetes.io/managed-by: keystone-operator
  ownerReferences:
  - apiVersion: keystone.openstack.c5c3.io/v1alpha1
    kind: Keystone
    name: keystone
    uid: 5f1d9e5c-0c0b-4d0e-9d3c-0f8b5e8a7a11
    controller: true
    blockOwnerDeletion: true
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: keystone
    app.kubernetes.io/instance: keystone
    app.kubernetes.io/component: api
  ports:
  - name: public
    port: 5000
    targetPort: public
    protocol: TCP
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: keystone
  namespace: openstack
  labels:
    app.kubernetes.io/name: keystone
    app.kubernetes.io/instance: keystone
    app.kubernetes.io/managed-by: keystone-operator
  ownerReferences:
  - apiVersion: keystone.openstack.c5c3.io/v1alpha1
    kind: Keystone
    name: keystone
    uid: 5f1d9e5c-0c0b-4d0e-9d3c-0f8b5e8a7a11
    controller: true
    blockOwnerDeletion: true
spec:
  replicas: 2
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: keystone
      app.kubernetes.io/instance: keystone
      app.kubernetes.io/component: api
  strategy:
    type: Recreate
  template:
    metadata:
      labels:
        app.kubernetes.io/name: keystone
        app.kubernetes.io/instance: keystone
        app.kubernetes.io/managed-by: keystone-operator
        app.kubernetes.io/component: api
      annotations:
        keystone.c5c3.io/db-connection-hash: 4c1a4ae6
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 42424
        runAsGroup: 42424
        fsGroup: 42424
        seccompProfile:
          type: RuntimeDefault
      priorityClassName: high
      volumes:
      - name: config
        configMap:
          name: keystone-config-fc4ba2a2
      - name: fernet-keys
        secret:
          secretName: keystone-fernet-keys
          defaultMode: 256
      - name: credential-keys
        secret:
          secretName: keystone-credential-keys
          defaultMode: 256
      - name: tmp
        emptyDir: {}
      - name: cache-pause
        configMap:
          name: keystone-cache-pause
          optional: true
      initContainers:
      - name: database
        image: registry.acme.test/keystone:30.0.0
        command:
        - python3
        - -c
        - "import os, sys, time\nfrom urllib.parse import unquote, urlsplit\n\nurl = urlsplit(os.environ[\"OS_DATABASE__CONNECTION\"])\nwho = {\"host\"\
          : url.hostname, \"port\": url.port, \"user\": unquote(url.username), \"password\": unquote(url.password),\n       \"database\": url.path[1:],\
          \ \"connect_timeout\": 5}\n\ndef log_in():\n    if url.scheme.startswith(\"postgresql\"):\n        import psycopg2 as driver\n    else:\n    \
          \    import pymysql as driver\n    driver.connect(**who).close()\n\ndef answered(error):\n    return \"FATAL\" in str(error) if url.scheme.startswith(\"\
          postgresql\") else error.args[:1] != (2003,)\n\nfor attempt in range(20):\n    try:\n        log_in()\n        sys.exit()\n    except Exception\
          \ as error:\n        said = \" \".join(str(error.args[-1] if error.args else error).split())\n        if answered(error):\n            break\n\
          \    time.sleep(1)\nsys.exit(f\"database {url.hostname}:{url.port}: {said}\")\n"
        env:
        - name: OS_DATABASE__CONNECTION
          valueFrom:
            secretKeyRef:
              name: keystone-db-connection
              key: connection
        resources:
          limits:
            cpu: '1'
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
      containers:
      - image: registry.acme.test/keystone:30.0.0
        volumeMounts:
        - name: config
          mountPath: /etc/keystone/keystone.conf.d/
          readOnly: true
        - name: fernet-keys
          mountPath: /etc/keystone/fernet-keys/
          readOnly: true
        - name: credential-keys
          mountPath: /etc/keystone/credential-keys/
          readOnly: true
        - name: tmp
          mountPath: /tmp
        - name: cache-pause
          mountPath: /etc/keystone/cache-pause
          readOnly: true
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        name: keystone
        command:
        - sh
        - -c
        - case "${POD_IP:?}" in 127.*) ;; *:*) POD_IP="[::]" ;; *) POD_IP=0.0.0.0 ;; esac; exec "$@" --http-socket "$POD_IP:5000"
        - listen
        - uwsgi
        - --module
        - keystone.wsgi.api:application
        - --master
        - --lazy-apps
        - --need-app
        - --enable-threads
        - --buffer-size
        - '65535'
        - --processes
        - '4'
        - --threads
        - '2'
        - --shared-import
        - keystone.server.wsgi
        - --hook-pre-app
        - unix_signal:2 _exit
        - --hook-master-start
        - unix_signal:15 gracefully_kill_them_all
        - --skip-atexit-teardown
        - --worker-reload-mercy
        - '2'
        - --log-master
        - --log-format
        - '%(addr) [%(ltime)] "%(method) %(uri) %(proto)" %(status) %(size) %(msecs)ms'
        - --add-header
        - 'Connection: close'
        - --log-master-bufsize
        - '262144'
        - --set
        - log-drain=^\S+ \[[^]]+\] "(?:GET /v3 HTTP/1\.[01]" 200|GET /v3/OS\-FEDERATION/identity_providers/moorage\-health\-check/protocols/mapped/auth
          HTTP/1\.[01]" 404|DELETE /v3/system/groups/moorage\-health\-check/roles/\w+ HTTP/1\.[01]" 404) \d+ \d+ms$
        - --harakiri
        - '30'
        - --pyargv=--config-dir=/etc/keystone/keystone.conf.d/
        env:
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: OS_DATABASE__CONNECTION
          valueFrom:
            secretKeyRef:
              name: keystone-db-connection
              key: connection
        - name: UWSGI_IMPORT
          value: /etc/keystone/keystone.conf.d/replicated_cache.py
        ports:
        - name: public
          containerPort: 5000
          protocol: TCP
        resources:
          limits:
            cpu: '1'
        startupProbe:
          httpGet:
            path: /v3
            port: 5000
          periodSeconds: 2
          timeoutSeconds: 8
          failureThreshold: 150
        readinessProbe:
          httpGet:
            path: /v3
            port: 5000
          periodSeconds: 5
          timeoutSeconds: 8
          failureThreshold: 3
        livenessProbe:
          tcpSocket:
            port: 5000
          initialDelaySeconds: 15
          periodSeconds: 20
        lifecycle:
          preStop:
            exec:
              command:
              - python3
              - -I
              - -S
              - -c
              - "import errno, fcntl, os, socket, sys, time\npause, limit = map(float, sys.argv[1:3])\ntime.sleep(0 if os.environ.get(\"POD_DRAINED\") else\
                \ pause)\nend = time.monotonic() + limit\naddress = os.environ[\"POD_IP\"]\nfamily, table = (socket.AF_INET6, \"tcp6\") if \":\" in address\
                \ else (socket.AF_INET, \"tcp\")\nraw = socket.inet_pton(family, address)\nwords = [int.from_bytes(raw[at : at + 4], sys.byteorder) for\
                \ at in range(0, len(raw), 4)]\nhere = \"\".join(map(\"{:08X}\".format, words)) + f\":{int(sys.argv[3]):04X}\"\ndef asked():\n    with open(f\"\
                /proc/net/{table}\") as rows:\n        return any(cells[1] == here and cells[3] in (\"01\", \"08\") for cells in map(str.split, rows))\n\
                while asked() and time.monotonic() < end:\n    time.sleep(0.1)\n"
              - '0'
              - '56'
              - '5000'
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: keystone
            app.kubernetes.io/instance: keystone
        matchLabelKeys:
        - pod-template-hash
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 1
            podAffinityTerm:
              topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: keystone
                  app.kubernetes.io/instance: keystone
              matchLabelKeys:
              - pod-template-hash
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: keystone
  namespace: openstack
  labels:
    app.kubernetes.io/name: keystone
    app.kubernetes.io/instance: keystone
    app.kubernetes.io/managed-by: keystone-operator
  ownerReferences:
  - apiVersion: keystone.openstack.c5c3.io/v1alpha1
    kind: Keystone
    name: keystone
    uid: 5f1d9e5c-0c0b-4d0e-9d3c-0f8b5e8a7a11
    controller: true
    blockOwnerDeletion: true
spec:
  minAvailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: keystone
      app.kubernetes.io/instance: keystone
      app.kubernetes.io/component: api
    matchExpressions:
    - key: batch.kubernetes.io/job-name
      operator: DoesNotExist
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: keystone-config-fc4ba2a2
  namespace: openstack
  labels:
    app.kubernetes.io/name: keystone
    app.kubernetes.io/instance: keystone
    app.kubernetes.io/managed-by: keystone-operator
    cobaltcore.c5c3.io/config-base: keystone-config
    moorage.internal/bundle: keystone-config
  ownerReferences:
  - apiVersion: keystone.openstack.c5c3.io/v1alpha1
    kind: Keystone
    name: keystone
    uid: 5f1d9e5c-0c0b-4d0e-9d3c-0f8b5e8a7a11
    controller: true
    blockOwnerDeletion: true
immutable: true
data:
- api-paste.ini
- inline-rules.json
- keystone.conf
- logging.conf
- policy.yaml
- replicated_cache.py
---
apiVersion: batch/v1
kind: Job
metadata:
  name: keystone-db-sync
  namespace: openstack
  labels:
    app.kubernetes.io/name: keystone
    app.kubernetes.io/instance: keystone
    app.kubernetes.io/managed-by: keystone-operator
  ownerReferences:
  - apiVersion: keystone.openstack.c5c3.io/v1alpha1
    kind: Keystone
    name: keystone
    uid: 5f1d9e5c-0c0b-4d0e-9d3c-0f8b5e8a7a11
    controller: true
    blockOwnerDeletion: true
  annotations:
    cobaltcore.c5c3.io/pod-spec-hash: 585a19290bae53bd
    moorage.internal/template-hash: 2028da8bdbdcf67c
spec:
  backoffLimit: 4
  template:
    metadata:
      labels:
        app.kubernetes.io/name: keystone
        app.kubernetes.io/instance: keystone
        app.kubernetes.io/managed-by: keystone-operator
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 42424
        runAsGroup: 42424
        fsGroup: 42424
        seccompProfile:
          type: RuntimeDefault
      priorityClassName: high
      volumes:
      - name: config
        configMap:
          name: keystone-config-fc4ba2a2
      - name: fernet-keys
        secret:
          secretName: keystone-fernet-keys
          defaultMode: 256
      - name: credential-keys
        secret:
          secretName: keystone-credential-keys
          defaultMode: 256
      - name: tmp
        emptyDir: {}
      initContainers:
      - name: database
        image: registry.acme.test/keystone:30.0.0
        command:
        - python3
        - -c
        - "import os, sys, time\nfrom urllib.parse import unquote, urlsplit\n\nurl = urlsplit(os.environ[\"OS_DATABASE__CONNECTION\"])\nwho = {\"host\"\
          : url.hostname, \"port\": url.port, \"user\": unquote(url.username), \"password\": unquote(url.password),\n       \"database\": url.path[1:],\
          \ \"connect_timeout\": 5}\n\ndef log_in():\n    if url.scheme.startswith(\"postgresql\"):\n        import psycopg2 as driver\n    else:\n    \
          \    import pymysql as driver\n    driver.connect(**who).close()\n\ndef answered(error):\n    return \"FATAL\" in str(error) if url.scheme.startswith(\"\
          postgresql\") else error.args[:1] != (2003,)\n\nfor attempt in range(20):\n    try:\n        log_in()\n        sys.exit()\n    except Exception\
          \ as error:\n        said = \" \".join(str(error.args[-1] if error.args else error).split())\n        if answered(error):\n            break\n\
          \    time.sleep(1)\nsys.exit(f\"database {url.hostname}:{url.port}: {said}\")\n"
        env:
        - name: OS_DATABASE__CONNECTION
          valueFrom:
            secretKeyRef:
              name: keystone-db-connection
              key: connection
        resources:
          limits:
            cpu: '1'
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
      containers:
      - image: registry.acme.test/keystone:30.0.0
        volumeMounts:
        - name: config
          mountPath: /etc/keystone/keystone.conf.d/
          readOnly: true
        - name: fernet-keys
          mountPath: /etc/keystone/fernet-keys/
          readOnly: true
        - name: credential-keys
          mountPath: /etc/keystone/credential-keys/
          readOnly: true
        - name: tmp
          mountPath: /tmp
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        name: keystone-manage
        command:
        - python3
        - -c
        - 'import sys

          sys.path.append(''/etc/keystone/keystone.conf.d/'')

          import replicated_cache

          from keystone.cmd.manage import main

          sys.exit(main())

          '
        - --config-dir=/etc/keystone/keystone.conf.d/
        - db_sync
        env:
        - name: OS_DATABASE__CONNECTION
          valueFrom:
            secretKeyRef:
              name: keystone-db-connection
              key: connection
        resources:
          limits:
            cpu: '1'
      restartPolicy: Never
---
apiVersion: batch/v1
kind: Job
metadata:
  name: keystone-bootstrap
  namespace: openstack
  labels:
    app.kubernetes.io/name: keystone
    app.kubernetes.io/instance: keystone
    app.kubernetes.io/managed-by: keystone-operator
  ownerReferences:
  - apiVersion: keystone.openstack.c5c3.io/v1alpha1
    kind: Keystone
    name: keystone
    uid: 5f1d9e5c-0c0b-4d0e-9d3c-0f8b5e8a7a11
    controller: true
    blockOwnerDeletion: true
  annotations:
    cobaltcore.c5c3.io/pod-spec-hash: d0db873e25a597ce
    moorage.internal/template-hash: 910bdc1989e6f531
spec:
  backoffLimit: 4
  template:
    metadata:
      labels:
        app.kubernetes.io/name: keystone
        app.kubernetes.io/instance: keystone
        app.kubernetes.io/managed-by: keystone-operator
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 42424
        runAsGroup: 42424
        fsGroup: 42424
        seccompProfile:
          type: RuntimeDefault
      priorityClassName: high
      volumes:
      - name: config
        configMap:
          name: keystone-config-fc4ba2a2
      - name: fernet-keys
        secret:
          secretName: keystone-fernet-keys
          defaultMode: 256
      - name: credential-keys
        secret:
          secretName: keystone-credential-keys
          defaultMode: 256
      - name: tmp
        emptyDir: {}
      initContainers:
      - name: database
        image: registry.acme.test/keystone:30.0.0
        command:
        - python3
        - -c
        - "import os, sys, time\nfrom urllib.parse import unquote, urlsplit\n\nurl = urlsplit(os.environ[\"OS_DATABASE__CONNECTION\"])\nwho = {\"host\"\
          : url.hostname, \"port\": url.port, \"user\": unquote(url.username), \"password\": unquote(url.password),\n       \"database\": url.path[1:],\
          \ \"connect_timeout\": 5}\n\ndef log_in():\n    if url.scheme.startswith(\"postgresql\"):\n        import psycopg2 as driver\n    else:\n    \
          \    import pymysql as driver\n    driver.connect(**who).close()\n\ndef answered(error):\n    return \"FATAL\" in str(error) if url.scheme.startswith(\"\
          postgresql\") else error.args[:1] != (2003,)\n\nfor attempt in range(20):\n    try:\n        log_in()\n        sys.exit()\n    except Exception\
          \ as error:\n        said = \" \".join(str(error.args[-1] if error.args else error).split())\n        if answered(error):\n            break\n\
          \    time.sleep(1)\nsys.exit(f\"database {url.hostname}:{url.port}: {said}\")\n"
        env:
        - name: OS_DATABASE__CONNECTION
          valueFrom:
            secretKeyRef:
              name: keystone-db-connection
              key: connection
        resources:
          limits:
            cpu: '1'
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
      containers:
      - image: registry.acme.test/keystone:30.0.0
        volumeMounts:
        - name: config
          mountPath: /etc/keystone/keystone.conf.d/
          readOnly: true
        - name: fernet-keys
          mountPath: /etc/keystone/fernet-keys/
          readOnly: true
        - name: credential-keys
          mountPath: /etc/keystone/credential-keys/
          readOnly: true
        - name: tmp
          mountPath: /tmp
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        name: keystone-manage
        command:
        - python3
        - -c
        - 'import sys

          sys.path.append(''/etc/keystone/keystone.conf.d/'')

          import replicated_cache

          from keystone.cmd.manage import main

          sys.exit(main())

          '
        - --config-dir=/etc/keystone/keystone.conf.d/
        - bootstrap
        - --bootstrap-username=-root
        - --bootstrap-region-id=North
        - --bootstrap-admin-url=http://keystone.openstack.svc.cluster.local:5000/v3
        - --bootstrap-internal-url=http://keystone.openstack.svc.cluster.local:5000/v3
        - --bootstrap-public-url=https://keystone.acme.test/v3
        env:
        - name: OS_DATABASE__CONNECTION
          valueFrom:
            secretKeyRef:
              name: keystone-db-connection
              key: connection
        - name: OS_BOOTSTRAP_PASSWORD
          valueFrom:
            secretKeyRef:
              name: keystone-bootstrap
              key: password
        resources:
          limits:
            cpu: '1'
      restartPolicy: Never
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: keystone-trust-flush
  namespace: openstack
  labels:
    app.kubernetes.io/name: keystone
    app.kubernetes.io/instance: keystone
    app.kubernetes.io/managed-by: keystone-operator
  ownerReferences:
  - apiVersion: keystone.openstack.c5c3.io/v1alpha1
    kind: Keystone
    name: keystone
    uid: 5f1d9e5c-0c0b-4d0e-9d3c-0f8b5e8a7a11
    controller: true
    blockOwnerDeletion: true
spec:
  schedule: 5 * * * *
  suspend: true
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        metadata:
          labels:
            app.kubernetes.io/name: keystone
            app.kubernetes.io/instance: keystone
            app.kubernetes.io/managed-by: keystone-operator
        spec:
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 42424
            runAsGroup: 42424
            fsGroup: 42424
            seccompProfile:
              type: RuntimeDefault
          priorityClassName: high
          volumes:
          - name: config
            configMap:
              name: keystone-config-fc4ba2a2
          - name: fernet-keys
            secret:
              secretName: keystone-fernet-keys
              defaultMode: 256
          - name: credential-keys
            secret:
              secretName: keystone-credential-keys
              defaultMode: 256
          - name: tmp
            emptyDir: {}
          initContainers:
          - name: database
            image: registry.acme.test/keystone:30.0.0
            command:
            - python3
            - -c
            - "import os, sys, time\nfrom urllib.parse import unquote, urlsplit\n\nurl = urlsplit(os.environ[\"OS_DATABASE__CONNECTION\"])\nwho = {\"host\"\
              : url.hostname, \"port\": url.port, \"user\": unquote(url.username), \"password\": unquote(url.password),\n       \"database\": url.path[1:],\
              \ \"connect_timeout\": 5}\n\ndef log_in():\n    if url.scheme.startswith(\"postgresql\"):\n        import psycopg2 as driver\n    else:\n\
              \        import pymysql as driver\n    driver.connect(**who).close()\n\ndef answered(error):\n    return \"FATAL\" in str(error) if url.scheme.startswith(\"\
              postgresql\") else error.args[:1] != (2003,)\n\nfor attempt in range(20):\n    try:\n        log_in()\n        sys.exit()\n    except Exception\
              \ as error:\n        said = \" \".join(str(error.args[-1] if error.args else error).split())\n        if answered(error):\n            break\n\
              \    time.sleep(1)\nsys.exit(f\"database {url.hostname}:{url.port}: {said}\")\n"
            env:
            - name: OS_DATABASE__CONNECTION
              valueFrom:
                secretKeyRef:
                  name: keystone-db-connection
                  key: connection
            resources:
              limits:
                cpu: '1'
            securityContext:
              allowPrivilegeEscalation: false
              readOnlyRootFilesystem: true
              capabilities:
                drop:
                - ALL
            terminationMessagePolicy: FallbackToLogsOnError
          containers:
          - image: registry.acme.test/keystone:30.0.0
            volumeMounts:
            - name: config
              mountPath: /etc/keystone/keystone.conf.d/
              readOnly: true
            - name: fernet-keys
              mountPath: /etc/keystone/fernet-keys/
              readOnly: true
            - name: credential-keys
              mountPath: /etc/keystone/credential-keys/
              readOnly: true
            - name: tmp
              mountPath: /tmp
            securityContext:
              allowPrivilegeEscalation: false
              readOnlyRootFilesystem: true
              capabilities:
                drop:
                - ALL
            terminationMessagePolicy: FallbackToLogsOnError
            name: keystone-manage
            command:
            - python3
            - -c
            - 'import sys

              sys.path.append(''/etc/keystone/keystone.conf.d/'')

              import replicated_cache

              from keystone.cmd.manage import main

              sys.exit(main())

              '
            - --config-dir=/etc/keystone/keystone.conf.d/
            - trust_flush
            - --project-id
            - p
            env:
            - name: OS_DATABASE__CONNECTION
              valueFrom:
                secretKeyRef:
                  name: keystone-db-connection
                  key: connection
            resources:
              limits:
                cpu: '1'
          restartPolicy: Never
