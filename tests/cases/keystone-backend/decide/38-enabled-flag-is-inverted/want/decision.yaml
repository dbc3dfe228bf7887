Done:
  after: 60.0
