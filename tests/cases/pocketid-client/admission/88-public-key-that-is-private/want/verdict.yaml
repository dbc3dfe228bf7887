refusedBy: webhook
errors:
- 'spec.federatedIdentities[0].publicKeys[1].value: Forbidden: contains private or symmetric key material (d); only public keys are allowed'
warnings: []
