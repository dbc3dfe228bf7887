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
  sessionAffinity: ClientIP
  sessionAffinityConfig:
    clientIP:
      timeoutSeconds: 10800
---
apiVersion: v1
kind: Service
metadata:
  name: keystone-saml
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
    app.kubernetes.io/component: saml
  ports:
  - name: public
    port: 5050
    targetPort: public
    protocol: TCP
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: keystone-saml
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
  replicas: 1
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: keystone
      app.kubernetes.io/instance: keystone
      app.kubernetes.io/component: saml
  strategy:
    type: Recreate
  template:
    metadata:
      labels:
        app.kubernetes.io/name: keystone
        app.kubernetes.io/instance: keystone
        app.kubernetes.io/managed-by: keystone-operator
        app.kubernetes.io/component: saml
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
      volumes:
      - name: config
        configMap:
          name: keystone-config-cf484def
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
      - name: domains
        secret:
          secretName: keystone-domains-55c74bf8
          defaultMode: 256
      - name: federation-mellon
        secret:
          secretName: keystone-federation-77e0c52d
          defaultMode: 256
          items:
          - key: corp.idp-metadata.xml
            path: mellon/corp.idp-metadata.xml
          - key: sp-cert.pem
            path: mellon/sp-cert.pem
          - key: sp-key.pem
            path: mellon/sp-key.pem
          - key: sp-metadata.xml
            path: mellon/sp-metadata.xml
      - name: federation-metadata
        secret:
          secretName: keystone-federation-77e0c52d
          defaultMode: 256
          items:
          - key: acme.client
            path: metadata/idp.acme.test%2Facme.client
          - key: acme.conf
            path: metadata/idp.acme.test%2Facme.conf
          - key: acme.provider
            path: metadata/idp.acme.test%2Facme.provider
      - name: federation-proxy-config
        secret:
          secretName: keystone-federation-77e0c52d
          defaultMode: 256
          items:
          - key: claim-values.secret.lua
            path: conf.d/claim-values.secret.lua
          - key: claims.lua
            path: conf.d/claims.lua
          - key: httpd-base.conf
            path: httpd-base.conf
          - key: proxy.conf
            path: conf.d/proxy.conf
      - name: federation-proxy-tmp
        emptyDir: {}
      - name: run
        emptyDir: {}
      initContainers:
      - name: database
        image: moorage/keystone:30.0.0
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
          requests:
            cpu: 100m
            memory: 256Mi
          limits:
            cpu: 500m
            memory: 512Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
      containers:
      - image: moorage/keystone:30.0.0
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
        - name: domains
          mountPath: /etc/keystone/domains
          readOnly: true
        - name: run
          mountPath: /run/keystone
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        name: keystone
        command:
        - uwsgi
        - --http-socket
        - /run/keystone/keystone.sock
        - --chmod-socket=660
        - --module
        - keystone.wsgi.api:application
        - --master
        - --lazy-apps
        - --need-app
        - --enable-threads
        - --buffer-size
        - '65535'
        - --processes
        - '2'
        - --threads
        - '1'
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
        - '%(var.HTTP_X_FORWARDED_FOR) [%(ltime)] "%(method) %(uri) %(proto)" %(status) %(size) %(msecs)ms'
        - --add-header
        - 'Connection: close'
        - --log-master-bufsize
        - '262144'
        - --set
        - log-drain=^\S+ \[[^]]+\] "(?:GET /v3 HTTP/1\.[01]" 200|GET /v3/OS\-FEDERATION/identity_providers/moorage\-health\-check/protocols/mapped/auth
          HTTP/1\.[01]" 404|DELETE /v3/system/groups/moorage\-health\-check/roles/\w+ HTTP/1\.[01]" 404) \d+ \d+ms$
        - --harakiri
        - '60'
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
        resources:
          requests:
            cpu: 100m
            memory: 256Mi
          limits:
            cpu: 500m
            memory: 512Mi
        startupProbe:
          exec:
            command:
            - python3
            - -I
            - -S
            - -c
            - "import socket\nlink = socket.socket(socket.AF_UNIX)\nlink.settimeout(7)\ntry:\n    link.connect(\"/run/keystone/keystone.sock\")\nexcept\
              \ OSError as error:\n    raise SystemExit(f\"/run/keystone/keystone.sock: {error.strerror or error}\")\ntry:\n    link.sendall(b\"GET /v3\
              \ HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n\")\n    said = link.makefile(\"rb\").readline().decode(errors=\"replace\").strip()\nexcept OSError\
              \ as error:\n    raise SystemExit(f\"no answer to GET /v3: {error.strerror or error}\")\nif \" 200 \" not in said:\n    raise SystemExit(f\"\
              GET /v3: {said or 'the connection was closed'}\")\n"
          periodSeconds: 2
          timeoutSeconds: 8
          failureThreshold: 150
        livenessProbe:
          exec:
            command:
            - python3
            - -I
            - -S
            - -c
            - "import socket\nlink = socket.socket(socket.AF_UNIX)\nlink.settimeout(7)\ntry:\n    link.connect(\"/run/keystone/keystone.sock\")\nexcept\
              \ OSError as error:\n    raise SystemExit(f\"/run/keystone/keystone.sock: {error.strerror or error}\")\n"
          initialDelaySeconds: 15
          periodSeconds: 20
          timeoutSeconds: 8
        lifecycle:
          preStop:
            exec:
              command:
              - python3
              - -I
              - -S
              - -c
              - "import errno, fcntl, os, socket, sys, time\npause, limit = map(float, sys.argv[1:3])\ntime.sleep(0 if os.environ.get(\"POD_DRAINED\") else\
                \ pause)\nend = time.monotonic() + limit\ndef refuses():\n    address = os.environ[\"POD_IP\"]\n    with socket.socket(socket.AF_INET6 if\
                \ \":\" in address else socket.AF_INET) as link:\n        link.settimeout(1)\n        return link.connect_ex((address, int(sys.argv[3])))\
                \ == errno.ECONNREFUSED\ndef drained():\n    try:\n        with open(\"/run/keystone/draining\") as lock:\n            fcntl.flock(lock,\
                \ fcntl.LOCK_SH | fcntl.LOCK_NB)\n    except FileNotFoundError:\n        return refuses() and not os.path.exists(\"/run/keystone/draining\"\
                )\n    except OSError:\n        return False\n    return True\nwhile not drained() and time.monotonic() < end:\n    time.sleep(0.1)\n"
              - '5'
              - '21'
              - '5050'
      - name: federation-proxy
        image: moorage/keystone-federation-proxy:2.4
        command:
        - sh
        - -c
        - case "${POD_IP:?}" in 127.*) ;; *:*) POD_IP="[::]" ;; *) POD_IP=0.0.0.0 ;; esac; exec "$@"
        - listen
        - apache2
        - -DFOREGROUND
        - -f
        - /etc/keystone-federation-proxy/httpd-base.conf
        - -D
        - SAML_HERE
        env:
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        ports:
        - name: public
          containerPort: 5050
          protocol: TCP
        resources:
          requests:
            cpu: 25m
            memory: 64Mi
          limits:
            cpu: '1'
            memory: 256Mi
        startupProbe:
          httpGet:
            path: /v3
            port: 5050
          periodSeconds: 2
          timeoutSeconds: 8
          failureThreshold: 150
        readinessProbe:
          httpGet:
            path: /v3
            port: 5050
          periodSeconds: 5
          timeoutSeconds: 8
          failureThreshold: 3
        livenessProbe:
          tcpSocket:
            port: 5050
          initialDelaySeconds: 15
          periodSeconds: 20
        lifecycle:
          preStop:
            exec:
              command:
              - sh
              - -c
              - 'rm -f /run/keystone/draining; (: >/run/keystone/draining.new) && exec 9>/run/keystone/draining.new && flock 9 && mv /run/keystone/draining.new
                /run/keystone/draining; [ -n "$POD_DRAINED" ] || sleep "$1"; kill -WINCH 1; while [ "$(grep -ls "(apache2) [^Z]" /proc/[0-9]*/stat | wc
                -l)" -gt 1 ]; do sleep 0.1; done'
              - drain
              - '5'
        volumeMounts:
        - name: federation-mellon
          mountPath: /etc/keystone-federation-proxy/mellon
          subPath: mellon
          readOnly: true
        - name: federation-metadata
          mountPath: /etc/keystone-federation-proxy/metadata
          subPath: metadata
          readOnly: true
        - name: federation-proxy-config
          mountPath: /etc/keystone-federation-proxy/conf.d
          subPath: conf.d
          readOnly: true
        - name: federation-proxy-config
          mountPath: /etc/keystone-federation-proxy/httpd-base.conf
          subPath: httpd-base.conf
          readOnly: true
        - name: federation-proxy-tmp
          mountPath: /tmp
        - name: run
          mountPath: /run/keystone
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
      terminationGracePeriodSeconds: 30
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
  replicas: 3
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: keystone
      app.kubernetes.io/instance: keystone
      app.kubernetes.io/component: api
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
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
      volumes:
      - name: config
        configMap:
          name: keystone-config-cf484def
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
      - name: domains
        secret:
          secretName: keystone-domains-55c74bf8
          defaultMode: 256
      - name: federation-mellon
        secret:
          secretName: keystone-federation-77e0c52d
          defaultMode: 256
          items:
          - key: corp.idp-metadata.xml
            path: mellon/corp.idp-metadata.xml
          - key: sp-cert.pem
            path: mellon/sp-cert.pem
          - key: sp-key.pem
            path: mellon/sp-key.pem
          - key: sp-metadata.xml
            path: mellon/sp-metadata.xml
      - name: federation-metadata
        secret:
          secretName: keystone-federation-77e0c52d
          defaultMode: 256
          items:
          - key: acme.client
            path: metadata/idp.acme.test%2Facme.client
          - key: acme.conf
            path: metadata/idp.acme.test%2Facme.conf
          - key: acme.provider
            path: metadata/idp.acme.test%2Facme.provider
      - name: federation-proxy-config
        secret:
          secretName: keystone-federation-77e0c52d
          defaultMode: 256
          items:
          - key: claim-values.secret.lua
            path: conf.d/claim-values.secret.lua
          - key: claims.lua
            path: conf.d/claims.lua
          - key: httpd-base.conf
            path: httpd-base.conf
          - key: proxy.conf
            path: conf.d/proxy.conf
      - name: federation-proxy-tmp
        emptyDir: {}
      - name: run
        emptyDir: {}
      initContainers:
      - name: database
        image: moorage/keystone:30.0.0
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
          requests:
            cpu: 100m
            memory: 256Mi
          limits:
            cpu: 500m
            memory: 512Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
      containers:
      - image: moorage/keystone:30.0.0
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
        - name: domains
          mountPath: /etc/keystone/domains
          readOnly: true
        - name: run
          mountPath: /run/keystone
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
        name: keystone
        command:
        - uwsgi
        - --http-socket
        - /run/keystone/keystone.sock
        - --chmod-socket=660
        - --module
        - keystone.wsgi.api:application
        - --master
        - --lazy-apps
        - --need-app
        - --enable-threads
        - --buffer-size
        - '65535'
        - --processes
        - '2'
        - --threads
        - '1'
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
        - '%(var.HTTP_X_FORWARDED_FOR) [%(ltime)] "%(method) %(uri) %(proto)" %(status) %(size) %(msecs)ms'
        - --add-header
        - 'Connection: close'
        - --log-master-bufsize
        - '262144'
        - --set
        - log-drain=^\S+ \[[^]]+\] "(?:GET /v3 HTTP/1\.[01]" 200|GET /v3/OS\-FEDERATION/identity_providers/moorage\-health\-check/protocols/mapped/auth
          HTTP/1\.[01]" 404|DELETE /v3/system/groups/moorage\-health\-check/roles/\w+ HTTP/1\.[01]" 404) \d+ \d+ms$
        - --harakiri
        - '60'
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
        resources:
          requests:
            cpu: 100m
            memory: 256Mi
          limits:
            cpu: 500m
            memory: 512Mi
        startupProbe:
          exec:
            command:
            - python3
            - -I
            - -S
            - -c
            - "import socket\nlink = socket.socket(socket.AF_UNIX)\nlink.settimeout(7)\ntry:\n    link.connect(\"/run/keystone/keystone.sock\")\nexcept\
              \ OSError as error:\n    raise SystemExit(f\"/run/keystone/keystone.sock: {error.strerror or error}\")\ntry:\n    link.sendall(b\"GET /v3\
              \ HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n\")\n    said = link.makefile(\"rb\").readline().decode(errors=\"replace\").strip()\nexcept OSError\
              \ as error:\n    raise SystemExit(f\"no answer to GET /v3: {error.strerror or error}\")\nif \" 200 \" not in said:\n    raise SystemExit(f\"\
              GET /v3: {said or 'the connection was closed'}\")\n"
          periodSeconds: 2
          timeoutSeconds: 8
          failureThreshold: 150
        livenessProbe:
          exec:
            command:
            - python3
            - -I
            - -S
            - -c
            - "import socket\nlink = socket.socket(socket.AF_UNIX)\nlink.settimeout(7)\ntry:\n    link.connect(\"/run/keystone/keystone.sock\")\nexcept\
              \ OSError as error:\n    raise SystemExit(f\"/run/keystone/keystone.sock: {error.strerror or error}\")\n"
          initialDelaySeconds: 15
          periodSeconds: 20
          timeoutSeconds: 8
        lifecycle:
          preStop:
            exec:
              command:
              - python3
              - -I
              - -S
              - -c
              - "import errno, fcntl, os, socket, sys, time\npause, limit = map(float, sys.argv[1:3])\ntime.sleep(0 if os.environ.get(\"POD_DRAINED\") else\
                \ pause)\nend = time.monotonic() + limit\ndef refuses():\n    address = os.environ[\"POD_IP\"]\n    with socket.socket(socket.AF_INET6 if\
                \ \":\" in address else socket.AF_INET) as link:\n        link.settimeout(1)\n        return link.connect_ex((address, int(sys.argv[3])))\
                \ == errno.ECONNREFUSED\ndef drained():\n    try:\n        with open(\"/run/keystone/draining\") as lock:\n            fcntl.flock(lock,\
                \ fcntl.LOCK_SH | fcntl.LOCK_NB)\n    except FileNotFoundError:\n        return refuses() and not os.path.exists(\"/run/keystone/draining\"\
                )\n    except OSError:\n        return False\n    return True\nwhile not drained() and time.monotonic() < end:\n    time.sleep(0.1)\n"
              - '5'
              - '21'
              - '5050'
      - name: federation-proxy
        image: moorage/keystone-federation-proxy:2.4
        command:
        - sh
        - -c
        - case "${POD_IP:?}" in 127.*) ;; *:*) POD_IP="[::]" ;; *) POD_IP=0.0.0.0 ;; esac; exec "$@"
        - listen
        - apache2
        - -DFOREGROUND
        - -f
        - /etc/keystone-federation-proxy/httpd-base.conf
        env:
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        ports:
        - name: public
          containerPort: 5050
          protocol: TCP
        resources:
          requests:
            cpu: 25m
            memory: 64Mi
          limits:
            cpu: '1'
            memory: 256Mi
        startupProbe:
          httpGet:
            path: /v3
            port: 5050
          periodSeconds: 2
          timeoutSeconds: 8
          failureThreshold: 150
        readinessProbe:
          httpGet:
            path: /v3
            port: 5050
          periodSeconds: 5
          timeoutSeconds: 8
          failureThreshold: 3
        livenessProbe:
          tcpSocket:
            port: 5050
          initialDelaySeconds: 15
          periodSeconds: 20
        lifecycle:
          preStop:
            exec:
              command:
              - sh
              - -c
              - 'rm -f /run/keystone/draining; (: >/run/keystone/draining.new) && exec 9>/run/keystone/draining.new && flock 9 && mv /run/keystone/draining.new
                /run/keystone/draining; [ -n "$POD_DRAINED" ] || sleep "$1"; kill -WINCH 1; while [ "$(grep -ls "(apache2) [^Z]" /proc/[0-9]*/stat | wc
                -l)" -gt 1 ]; do sleep 0.1; done'
              - drain
              - '5'
        volumeMounts:
        - name: federation-mellon
          mountPath: /etc/keystone-federation-proxy/mellon
          subPath: mellon
          readOnly: true
        - name: federation-metadata
          mountPath: /etc/keystone-federation-proxy/metadata
          subPath: metadata
          readOnly: true
        - name: federation-proxy-config
          mountPath: /etc/keystone-federation-proxy/conf.d
          subPath: conf.d
          readOnly: true
        - name: federation-proxy-config
          mountPath: /etc/keystone-federation-proxy/httpd-base.conf
          subPath: httpd-base.conf
          readOnly: true
        - name: federation-proxy-tmp
          mountPath: /tmp
        - name: run
          mountPath: /run/keystone
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
      terminationGracePeriodSeconds: 30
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
  name: keystone-config-cf484def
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
- keystone.conf
- sso_callback_template.html
---
apiVersion: v1
kind: Secret
metadata:
  name: keystone-domains-55c74bf8
  namespace: openstack
  labels:
    app.kubernetes.io/name: keystone
    app.kubernetes.io/instance: keystone
    app.kubernetes.io/managed-by: keystone-operator
    cobaltcore.c5c3.io/config-base: keystone-domains
    moorage.internal/bundle: keystone-domains
  ownerReferences:
  - apiVersion: keystone.openstack.c5c3.io/v1alpha1
    kind: Keystone
    name: keystone
    uid: 5f1d9e5c-0c0b-4d0e-9d3c-0f8b5e8a7a11
    controller: true
    blockOwnerDeletion: true
immutable: true
type: Opaque
data:
- keystone.dir.conf
---
apiVersion: v1
kind: Secret
metadata:
  name: keystone-federation-77e0c52d
  namespace: openstack
  labels:
    app.kubernetes.io/name: keystone
    app.kubernetes.io/instance: keystone
    app.kubernetes.io/managed-by: keystone-operator
    cobaltcore.c5c3.io/config-base: keystone-federation
    moorage.internal/bundle: keystone-federation
  ownerReferences:
  - apiVersion: keystone.openstack.c5c3.io/v1alpha1
    kind: Keystone
    name: keystone
    uid: 5f1d9e5c-0c0b-4d0e-9d3c-0f8b5e8a7a11
    controller: true
    blockOwnerDeletion: true
immutable: true
type: Opaque
data:
- acme.client
- acme.conf
- acme.digest
- acme.provider
- claim-values.secret.lua
- claims.lua
- corp.digest
- corp.idp-metadata.xml
- httpd-base.conf
- proxy.conf
- sp-cert.pem
- sp-key.pem
- sp-metadata.xml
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
    cobaltcore.c5c3.io/pod-spec-hash: 2335d25003ea29da
    moorage.internal/template-hash: 8ad5b772be24889d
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
      volumes:
      - name: config
        configMap:
          name: keystone-config-cf484def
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
        image: moorage/keystone:30.0.0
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
          requests:
            cpu: 100m
            memory: 256Mi
          limits:
            cpu: 500m
            memory: 512Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
      containers:
      - image: moorage/keystone:30.0.0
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
        - keystone-manage
        - --config-dir=/etc/keystone/keystone.conf.d/
        - db_sync
        env:
        - name: OS_DATABASE__CONNECTION
          valueFrom:
            secretKeyRef:
              name: keystone-db-connection
              key: connection
        resources:
          requests:
            cpu: 100m
            memory: 256Mi
          limits:
            cpu: 500m
            memory: 512Mi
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
    cobaltcore.c5c3.io/pod-spec-hash: c58283c0dec2a5bd
    moorage.internal/template-hash: 1155643540b8c53d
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
      volumes:
      - name: config
        configMap:
          name: keystone-config-cf484def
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
        image: moorage/keystone:30.0.0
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
          requests:
            cpu: 100m
            memory: 256Mi
          limits:
            cpu: 500m
            memory: 512Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        terminationMessagePolicy: FallbackToLogsOnError
      containers:
      - image: moorage/keystone:30.0.0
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
        - keystone-manage
        - --config-dir=/etc/keystone/keystone.conf.d/
        - bootstrap
        - --bootstrap-username=admin
        - --bootstrap-region-id=RegionOne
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
          requests:
            cpu: 100m
            memory: 256Mi
          limits:
            cpu: 500m
            memory: 512Mi
      restartPolicy: Never
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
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
  podSelector:
    matchLabels:
      app.kubernetes.io/name: keystone
      app.kubernetes.io/instance: keystone
  policyTypes:
  - Ingress
  - Egress
  ingress:
  - from:
    - namespaceSelector: {}
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: moorage-system
    ports:
    - protocol: TCP
      port: 5000
  egress:
  - ports:
    - protocol: UDP
      port: 53
    - protocol: TCP
      port: 53
  - ports:
    - protocol: TCP
      port: 389
    - protocol: TCP
      port: 443
    - protocol: TCP
      port: 3306
    - protocol: TCP
      port: 6443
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
  schedule: 0 * * * *
  suspend: false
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
          volumes:
          - name: config
            configMap:
              name: keystone-config-cf484def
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
            image: moorage/keystone:30.0.0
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
              requests:
                cpu: 100m
                memory: 256Mi
              limits:
                cpu: 500m
                memory: 512Mi
            securityContext:
              allowPrivilegeEscalation: false
              readOnlyRootFilesystem: true
              capabilities:
                drop:
                - ALL
            terminationMessagePolicy: FallbackToLogsOnError
          containers:
          - image: moorage/keystone:30.0.0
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
            - keystone-manage
            - --config-dir=/etc/keystone/keystone.conf.d/
            - trust_flush
            env:
            - name: OS_DATABASE__CONNECTION
              valueFrom:
                secretKeyRef:
                  name: keystone-db-connection
                  key: connection
            resources:
              requests:
                cpu: 100m
                memory: 256Mi
              limits:
                cpu: 500m
                memory: 512Mi
          restartPolicy: Never
