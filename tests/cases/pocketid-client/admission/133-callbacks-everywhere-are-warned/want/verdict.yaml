refusedBy: ''
errors: []
warnings:
- 'spec.callbackUrls[0]: ''*'' matches every address, including an attacker''s; use the application''s own host'
- 'spec.callbackUrls[1]: ''https://*/callback'' matches every address, including an attacker''s; use the application''s own host'
