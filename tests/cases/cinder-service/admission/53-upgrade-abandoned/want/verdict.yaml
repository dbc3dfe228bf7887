refusedBy: ''
errors: []
warnings: []
