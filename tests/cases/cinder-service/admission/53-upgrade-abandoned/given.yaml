errors: []
warnings: []
asserts: ''
object:
  apiVersion: cinder.openstack.c5c3.io/v1alpha1
  kind: Cinder
  metadata:
    name: cinder
    namespace: openstack
  spec:
    openStackRelease: '2026.1'
    image:
      repository: moorage/cinder
      tag: 28.0.0
    database:
      host: mariadb
      database: cinder
      secretRef:
        name: cinder-db
    messaging:
      hosts:
      - rabbitmq
      secretRef:
        name: cinder-broker
    keystoneEndpoint: http://keystone:5000/v3
    serviceUser:
      secretRef:
        name: cinder-service
old:
  apiVersion: cinder.openstack.c5c3.io/v1alpha1
  kind: Cinder
  metadata:
    name: cinder
    namespace: openstack
  spec:
    openStackRelease: '2026.2'
    image:
      repository: moorage/cinder
      tag: 29.0.0
    database:
      host: mariadb
      database: cinder
      secretRef:
        name: cinder-db
    messaging:
      hosts:
      - rabbitmq
      secretRef:
        name: cinder-broker
    keystoneEndpoint: http://keystone:5000/v3
    serviceUser:
      secretRef:
        name: cinder-service
  status:
    installedRelease: '2026.1'
    targetRelease: '2026.2'
