spec:
  image: registry:5000/pocket-id:4.0.0
