asserts: ''
object:
  apiVersion: pocketid.internal/v1alpha1
  kind: PocketIDInstance
  metadata:
    name: main
    namespace: apps
  spec:
    encryptionKey:
      valueFrom:
        secretKeyRef:
          name: enc
          key: key
    appUrl: https://id.example.org
    image: pocket-id:v2.19.3
    ui:
      configDisabled: false
    smtp:
      host: mail.example.org
      from: id@example.org
    ldap:
      url: ldaps://directory.example.org
      bindDN: cn=reader
      bindPassword:
        valueFrom:
          secretKeyRef:
            name: ldap
            key: password
      base: dc=example,dc=org
