DisableProvider:
  id: acme
  why: identityProviderName changed
  remote_ids:
  - moorage:none:0d5125adc8ecede84252fc1081bf253a
