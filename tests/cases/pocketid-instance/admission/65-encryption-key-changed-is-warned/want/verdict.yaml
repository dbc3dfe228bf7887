refusedBy: ''
errors: []
warnings:
- 'spec.encryptionKey: the data is encrypted with the previous key, which the server keeps using; the status explains how to change it'
