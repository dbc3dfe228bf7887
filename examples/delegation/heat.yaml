# Create the Secret delegation-admin first: `moorage init DelegatableService` shows its keys.
apiVersion: delegation.moorage.internal/v1alpha1
kind: DelegatableService
metadata:
  name: heat
  namespace: openstack
spec:
  credentialsSecretRef:
    name: delegation-admin
  name: heat
  displayName: Orchestration (Heat)
  spiffeIDs:
    - spiffe://cloud.example/service/heat
  serviceGrants: true
  crossDomain: true
  maxRoles: [member, reader]
  maxGrantLifetimeSeconds: 31536000  # one year
