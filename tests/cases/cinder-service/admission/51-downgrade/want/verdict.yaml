refusedBy: webhook
errors:
- 'spec.openStackRelease: Invalid value: "2026.1": the database is at 2026.2 and cannot be downgraded to 2026.1. To go back if the schema and service versions
  allow it, add the annotation moorage.internal/force-image-tag=28.0.0'
warnings: []
