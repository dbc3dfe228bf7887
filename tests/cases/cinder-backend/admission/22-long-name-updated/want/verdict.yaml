refusedBy: ''
errors: []
warnings:
- 'spec.nfs.path: changes from /volumes to /other: existing volumes do not move, so Cinder can no longer use them, and deleting them leaves their data behind;
  attach the new storage as another backend and move the volumes, which needs the Cinder''s spec.volume.migrateTo'
