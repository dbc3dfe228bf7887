base:
  apiVersion: pocketid.internal/v1alpha1
  kind: PocketIDInstance
  metadata: {name: id, namespace: sso}
  spec:
    appUrl: https://id.example.org
    encryptionKey: {generate: true}
    ldap:
      url: ldaps://ldap.example.org
      bindDN: cn=reader
      bindPassword: &secret {valueFrom: {secretKeyRef: {name: secrets, key: one}}}
      base: dc=corp
      attributes: {userUniqueIdentifier: entryUUID, groupUniqueIdentifier: entryUUID}
cases:
  user-identifier: {old: {}, new: {ldap: {attributes: {userUniqueIdentifier: uid}}}, held: [spec.ldap.attributes.userUniqueIdentifier]}
  group-identifier-in-env: {old: {}, new: {env: [{name: LDAP_ATTRIBUTE_GROUP_UNIQUE_IDENTIFIER, value: cn}]}, held: ["spec.env[0]"]}
  host-name: {old: {}, new: {appUrl: "https://login.example.org"}, warnings: [spec.appUrl]}
  database: {old: {}, new: {databaseUrl: *secret}, warnings: [spec.databaseUrl]}
  database-password:
    old: {env: [{name: DB_CONNECTION_STRING, value: "postgres://id:old@db/id"}]}
    new: {env: [{name: DB_CONNECTION_STRING, value: "postgres://id:hunter2@db/id"}]}
  file-backend: {old: {}, new: {fileBackend: database}, held: [spec.fileBackend]}
  sub-path: {old: {}, new: {persistence: {subPath: other}}, held: [spec.persistence.subPath]}
  mount-point: {old: {}, new: {persistence: {path: /data}}}
  unquoted-value: {new: {env: [{name: MINE, value: 5}]}, errors: ["spec.env[0].value"]}
  root: {new: {podSecurityContext: {runAsUser: 0}}, warnings: [spec.podSecurityContext.runAsUser]}
  root-and-non-root:
    new: {podSecurityContext: {runAsUser: 0, runAsNonRoot: true}}
    errors: [spec.podSecurityContext.runAsNonRoot]
    warnings: [spec.podSecurityContext.runAsUser]
