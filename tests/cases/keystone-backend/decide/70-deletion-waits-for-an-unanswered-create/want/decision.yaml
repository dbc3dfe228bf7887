Waiting:
  reason: Deleting
  message: 'waiting up to 90 s: a request to create domain ''corp'' (id 6b1f0f5c3f0a4a559d0e2f9c1f6f7a11) may still complete. Set spec.domain.deletionPolicy
    to Retain to leave the domain and finish'
  after: 15.0
  keep: false
