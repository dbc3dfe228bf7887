// An OpenID provider. It reads settings.json once, and people.json at each request. Any password is accepted.
import { createPrivateKey } from 'node:crypto';
import fs from 'node:fs';
import https from 'node:https';
import Provider from 'oidc-provider';

const read = (file) => JSON.parse(fs.readFileSync(file));
const settings = read('settings.json');
const person = (id) => read('people.json')[id];

const provider = new Provider(settings.issuer, {
  clients: settings.clients,
  jwks: { keys: [{ ...createPrivateKey(settings.key.pem).export({ format: 'jwk' }), kid: settings.key.id }] },
  claims: { email: ['email'], profile: ['preferred_username', 'name'], groups: ['groups'] },
  findAccount: (_, id) => person(id) && { accountId: id, claims: () => ({ sub: id, ...person(id) }) },
  extraTokenClaims: (_, token) => (settings.claimsInTokens ? person(token.accountId) : undefined),
  conformIdTokenClaims: !settings.claimsInTokens,
  features: {
    deviceFlow: { enabled: true },
    introspection: { enabled: true },
    resourceIndicators: {
      defaultResource: (_, client) => settings.jwtAudiences[client.clientId],
      useGrantedResource: () => true,
      getResourceServerInfo: () => ({ scope: '', accessTokenFormat: 'jwt' }),
    },
  },
});

const { hostname, port } = new URL(settings.issuer);
const tls = { cert: fs.readFileSync('server.crt'), key: fs.readFileSync('server.key') };
https.createServer(tls, provider.callback()).listen(port, hostname);
