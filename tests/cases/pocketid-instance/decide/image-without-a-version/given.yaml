spec:
  image: pocket-id@sha256:0000
status:
  version: 3.6.0
look: 3.6.0
