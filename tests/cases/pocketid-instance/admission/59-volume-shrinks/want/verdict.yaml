refusedBy: webhook
errors:
- 'spec.persistence.size: Invalid value: "1Gi": a volume of 2Gi cannot shrink'
warnings: []
