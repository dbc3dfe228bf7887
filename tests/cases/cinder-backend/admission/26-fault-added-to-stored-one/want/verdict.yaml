refusedBy: webhook
errors:
- 'spec.nfs.server: Invalid value: "-o": must start and end with a letter or a digit'
warnings:
- 'spec.nfs.server: changes from nfs.example.com to -o: existing volumes do not move, so Cinder can no longer use them, and deleting them leaves their data
  behind; attach the new storage as another backend and move the volumes, which needs the Cinder''s spec.volume.migrateTo'
