UpdateMapping:
  id: acme-mapping
  rules:
  - local:
    - user:
        name: '{0}'
      group:
        name: eng
        domain:
          name: corp
    remote:
    - type: HTTP_OIDC_ISS
      any_one_of:
      - https://idp.example.org/realms/corp
    - type: HTTP_OIDC_PREFERRED_USERNAME
  version: ''
