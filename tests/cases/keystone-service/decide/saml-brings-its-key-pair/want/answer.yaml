outcome: Done
after: 30.0
