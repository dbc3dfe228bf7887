spec:
  image: pocket-id:v3
look: 4.1.0
