refusedBy: ''
errors: []
warnings:
- 'spec.persistence.enabled: without a volume, files are lost when the pod stops, and so is the database unless databaseUrl is set'
