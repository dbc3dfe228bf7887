spec:
  encryptionKey:
    valueFrom:
      secretKeyRef:
        name: enc
        key: key
  appUrl: https://id.example.org
  deletionPolicy: Delete
  allowedNamespaces:
  - shop
  OIDCClientRotation:
    minSpacing: 4h
  internalAppUrl: http://id.pocket-id.svc:1411
  deploymentType: StatefulSet
  image: pocket-id:v3.6.0
  databaseUrl:
    valueFrom:
      secretKeyRef:
        name: database
        key: url
  fileBackend: s3
  s3:
    bucket: b
    accessKeyID:
      valueFrom:
        secretKeyRef:
          name: s3
          key: id
    secretAccessKey:
      valueFrom:
        secretKeyRef:
          name: s3
          key: key
    region: eu
    endpoint: https://s3.example.org
    forcePathStyle: true
    disableDefaultIntegrityChecks: true
  env:
  - name: ALLOW_INSECURE_CALLBACK_URLS
    value: 'false'
  persistence:
    enabled: true
    storageClass: fast
    size: 2Gi
    accessModes:
    - ReadWriteOncePod
    path: /data
    subPath: id
    cache: {enabled: true, path: /cache}
    extraVolumeMounts:
    - name: brand
      mountPath: /brand
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
  podSecurityContext:
    runAsUser: 2000
  containerSecurityContext:
    readOnlyRootFilesystem: true
  hostUsers: false
  labels:
    team: id
  annotations:
    example.org/owner: id
  podTemplate:
    spec:
      volumes:
      - name: brand
        configMap:
          name: brand
  serviceTemplate:
    spec:
      type: LoadBalancer
  readinessProbe:
    httpGet:
      path: /healthz
      port: http
  livenessProbe:
    httpGet:
      path: /healthz
      port: http
  metrics:
    enabled: true
    port: 9000
  route:
    enabled: true
    parentRefs:
    - name: gateway
    hostnames:
    - id.example.org
    name: id
    labels:
      a: b
    annotations:
      c: d
    template:
      spec:
        rules: []
  tls:
    secretRef:
      name: id-tls
  smtp:
    host: mail.example.org
    from: id@example.org
    port: 465
    user: id
    password:
      valueFrom:
        secretKeyRef:
          name: mail
          key: password
    tls: tls
    skipCertVerify: false
  outboundAllowedHosts:
    clientLogo: [icons.example.org, "*.cdn.example.org"]
    clientMetadata: [10.0.0.0/8]
    ldapPicture: [private]
    scim: [none]
    backchannelLogout: [private, loopback]
    federatedJwks: [192.0.2.1]
    applicationImage: [assets.example.org]
  emailNotifications:
    loginNotification: true
    oneTimeAccessAsAdmin: true
    oneTimeAccessAsUnauthenticated: false
    apiKeyExpiration: true
    verification: true
    loginNotificationMode: always
    verificationMode: optional
    loginCodes: optIn
    loginCodesForAdmins: true
  ldap:
    url: ldaps://directory.example.org
    bindDN: cn=reader
    bindPassword:
      valueFrom:
        secretKeyRef:
          name: ldap
          key: password
    base: dc=example,dc=org
    userSearchFilter: (a=b)
    userGroupSearchFilter: (c=d)
    adminGroupName: admins
    skipCertVerify: false
    softDeleteUsers: true
    allowProfilePictureOverride: true
    attributes:
      userUniqueIdentifier: uuid
      userUsername: uid
      userEmail: mail
      userFirstName: givenName
      userLastName: sn
      userDisplayName: cn
      userProfilePicture: photo
      userLanguage: lang
      groupMember: member
      groupUniqueIdentifier: uuid
      groupName: cn
  logging:
    level: debug
    json: true
    queryArgs: false
  tracing:
    endpoint: http://collector:4318
  ui:
    appName: Id
    accentColor: '#fff'
    homePageUrl: /apps
    disableAnimations: true
    configDisabled: true
    appearance: {layout: classic}
    iconLibraryUrl: disabled
    assets:
      logoLight: {filePath: /brand/light.svg}
      logoDark: {filePath: /brand/dark.svg}
      emailLogo: {filePath: /brand/email.png}
      squareLogo: {filePath: /brand/square.png}
      favicon: {filePath: /brand/favicon.ico}
      font: {filePath: /brand/title.woff2}
      backgroundImage: {filePath: /brand/background.jpg}
      defaultProfilePicture: {filePath: /brand/user.png}
  userManagement:
    signupDefaultCustomClaims: '[]'
    signupDefaultUserGroupIds: [staff]
    emailsVerified: true
    requireUserEmail: false
    allowOwnAccountEdit: false
    allowUserSignups: withToken
    sessionDuration: 30
  webauthn:
    userVerification: required
    ALLOW_SYNCED_PASSKEYS: 'false'
    attestation: l1
    allowedFrameAncestors: [https://a.example.org, https://b.example.org]
    fidoMdsUrl: disabled
    fidoCmdsUrl: disabled
  geoip:
    maxmindLicenseKey:
      valueFrom:
        secretKeyRef:
          name: geo
          key: key
    cloudflareLocationHeaders: true
    dbPath: /data/geo.mmdb
    dbUrl: https://geo.example.org/%s
  auditLogRetentionDays: 30
  auditLogStream:
    url: {value: https://siem.example.org}
    key: {valueFrom: {secretKeyRef: {name: geo, key: key}}}
    authHeader: X-Key
    format: json
  previousAppUrl: https://login.example.com
  allowInsecureCallbackUrls: false
  deviceLoginEnabled: false
  enabledFeatures: [ldap]
  trustedPlatform: CF-Connecting-IP
  analyticsDisabled: true
  versionCheckDisabled: true
  rateLimitingDisabled: true
  localIPv6Ranges: fd00::/8
  trustedProxies: 'true'
  timezone: Europe/Berlin
  cimdUrlAllowlist:
  - https://apps.example.org/*
