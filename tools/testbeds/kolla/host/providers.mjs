// Two OpenID providers on one address. Any name logs in. Its prefix, as in "staff-1", is its group.
import fs from 'node:fs';
import https from 'node:https';
import Provider from 'oidc-provider';

const client = {
  client_id: 'keystone',
  client_secret: 'test-secret',
  response_types: ['code', 'id_token'],
  grant_types: ['authorization_code', 'implicit'],
  redirect_uris: ['https://cloud.test:5000/redirect_uri', 'https://cloud.test:5000/v3/OS-FEDERATION/redirect_uri'],
};

const claims = (id) => ({
  sub: id,
  preferred_username: id,
  email: `${id}@example.org`,
  groups: [id.split('-')[0], 'all'],
});

const provider = (host) => new Provider(`https://${host}`, {
  clients: [client],
  claims: { email: ['email'], profile: ['preferred_username', 'groups'] },
  findAccount: (_, id) => ({ accountId: id, claims: () => claims(id) }),
}).callback();

const hosts = Object.fromEntries(['idp.test', 'new-idp.test'].map((host) => [host, provider(host)]));
const route = (request, response) => hosts[request.headers.host](request, response);
const pem = fs.readFileSync('/srv/server.pem');
https.createServer({ cert: pem, key: pem }, route).listen(443, '10.77.0.5');
