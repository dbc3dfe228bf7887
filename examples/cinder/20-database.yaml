# One MariaDB server without replication or backups. In production, point Cinder at your own database.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: mariadb
  namespace: openstack
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mariadb
  namespace: openstack
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: mariadb
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mariadb
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 42434
        runAsGroup: 42434
        fsGroup: 42434
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: mariadb
          image: moorage/mariadb:11.8
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - name: MARIADB_DATABASE
              value: cinder
            - name: MARIADB_USER
              valueFrom:
                secretKeyRef: {name: cinder-db, key: username}
            - name: MARIADB_PASSWORD
              valueFrom:
                secretKeyRef: {name: cinder-db, key: password}
          ports:
            - {name: mysql, containerPort: 3306}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {cpu: "1", memory: 512Mi}
          readinessProbe:
            tcpSocket: {port: mysql}
            periodSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /var/lib/mysql}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: mariadb
        - name: tmp
          emptyDir: {}
---
apiVersion: v1
kind: Service
metadata:
  name: mariadb
  namespace: openstack
spec:
  selector:
    app.kubernetes.io/name: mariadb
  ports:
    - {name: mysql, port: 3306}
