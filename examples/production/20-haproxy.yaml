# Sends all connections to one Galera member. TLS passes through, so each member's certificate names this Service.
apiVersion: v1
kind: ConfigMap
metadata:
  name: galera-proxy
  namespace: openstack
data:
  haproxy.cfg: |
    global
      maxconn 2000

    defaults
      timeout connect 2s
      timeout check 2s
      # Longer than the services keep an idle connection.
      timeout client 2h
      timeout server 2h

    frontend health
      mode http
      bind "${POD_IP}:8404"
      monitor-uri /healthz

    listen galera
      mode tcp
      bind "${POD_IP}:3306"
      # A new connection waits for the next member instead of failing.
      retries 8
      option redispatch 1

      # mysql-check would pass a member that is joining or has lost the quorum.
      option tcp-check
      tcp-check connect
      tcp-check expect string MariaDB
      # Log in as haproxy, without a password.
      tcp-check send-binary 290000010182000000000001210000000000000000000000000000000000000000000000686170726f78790000
      tcp-check expect binary 0700000200 comment "login as haproxy"
      # SHOW STATUS LIKE 'wsrep_ready'
      tcp-check send-binary 1f0000000353484f5720535441545553204c494b45202777737265705f726561647927
      tcp-check expect binary 77737265705f7265616479024f4e comment "wsrep_ready is ON"
      # Quit.
      tcp-check send-binary 0100000001

      # A member that wakes from a freeze reports ready for several seconds, so it must pass for 15.
      default-server check inter 1s fastinter 500ms fall 2 rise 30 init-addr libc,none
      # Closing the sessions frees the clients of a frozen member, and keeps all writers on one member.
      default-server on-marked-down shutdown-sessions
      server db-1 db-1.example.com:3306 on-marked-up shutdown-backup-sessions
      server db-2 db-2.example.com:3306 backup
      server db-3 db-3.example.com:3306 backup
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: galera-proxy
  namespace: openstack
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: galera-proxy
  template:
    metadata:
      labels:
        app.kubernetes.io/name: galera-proxy
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: galera-proxy
      securityContext:
        runAsNonRoot: true
        runAsUser: 42454
        runAsGroup: 42454
        seccompProfile:
          type: RuntimeDefault
      # The clients of a frozen proxy wait until it is killed.
      terminationGracePeriodSeconds: 2
      containers:
        - name: haproxy
          image: moorage/haproxy:3.0
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
          ports:
            - {name: mysql, containerPort: 3306}
            - {name: health, containerPort: 8404}
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {cpu: "1", memory: 256Mi}
          readinessProbe:
            httpGet: {path: /healthz, port: health}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /healthz, port: health}
            initialDelaySeconds: 10
            periodSeconds: 2
            timeoutSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: config, mountPath: /etc/haproxy, readOnly: true}
      volumes:
        - name: config
          configMap: {name: galera-proxy}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: galera-proxy
  namespace: openstack
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: galera-proxy
---
apiVersion: v1
kind: Service
metadata:
  name: galera
  namespace: openstack
spec:
  selector:
    app.kubernetes.io/name: galera-proxy
  ports:
    - {name: mysql, port: 3306}
