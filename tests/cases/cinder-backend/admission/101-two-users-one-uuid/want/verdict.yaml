refusedBy: ''
errors: []
warnings:
- 'spec.rbd.secretUUID: is also used by backend rbd-b for another user, but a libvirt secret holds one key, so servers could attach the volumes of only
  one user; give each user its own UUID from `uuidgen`. For a backend that works already, write the UUID that it has'
