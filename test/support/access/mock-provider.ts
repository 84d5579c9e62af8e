// An OpenID provider on loopback whose habits a test chooses. It signs with Node's own functions, not with the library
// under test.
import { generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createServer as createHttpsServer } from 'node:https'
import { text } from 'node:stream/consumers'

/** Like Google's, these change when they are percent-encoded. */
export const client = { id: '12-ab.apps.test', secret: 'SECRET-a_b' }

const encoded = (value) => Buffer.from(JSON.stringify(value)).toString('base64url')
export const newKey = (kid) => ({ kid, ...generateKeyPairSync('ec', { namedCurve: 'P-256' }) })

/**
 * `accepts`: how the client must authenticate. `id`, `userinfo`, `access`: claims. The code of a login is its nonce.
 * `tls`: the options of an HTTPS server.
 */
export async function startMockProvider(habits = {}) {
  const {
    accepts = 'client_secret_post',
    offers = ['client_secret_basic', 'client_secret_post'],
    id = {},
    userinfo = {},
    access,
    tls,
  } = habits
  const respond = async (request) => {
    // A request to a proxy has a whole URL.
    const { pathname } = new URL(request.url, issuer)
    provider.requests.push(request.url)
    if (provider.isDown) return [503, {}]
    if (pathname === '/keys')
      return [
        200,
        { keys: provider.keys.map(({ kid, publicKey }) => ({ kid, ...publicKey.export({ format: 'jwk' }) })) },
      ]
    if (pathname === '/userinfo') return userinfo === null ? [500, {}] : [200, { sub: '1', ...userinfo }]
    if (pathname !== '/token') {
      const endpoints = {
        authorization_endpoint: `${issuer}/auth`,
        token_endpoint: `${issuer}/token`,
        userinfo_endpoint: `${issuer}/userinfo`,
      }
      const methods = {
        token_endpoint_auth_methods_supported: offers,
        id_token_signing_alg_values_supported: ['ES256'],
      }
      return [200, { issuer, jwks_uri: `${issuer}/keys`, scopes_supported: habits.scopes, ...endpoints, ...methods }]
    }
    const form = new URLSearchParams(await text(request))
    const basic = decodeURIComponent(atob(request.headers.authorization?.slice(6) ?? '')).split(':')[1]
    if ((accepts === 'client_secret_post' ? form.get('client_secret') : basic) !== client.secret)
      return [401, { error: 'invalid_client' }]
    const tokens = {
      id_token: provider.token({ nonce: form.get('code'), ...id }),
      access_token: access ? provider.token(access) : 'opaque',
    }
    return [200, { token_type: 'Bearer', ...tokens }]
  }
  const server = (tls ? createHttpsServer : createServer)(tls ?? {}, (request, response) => {
    void respond(request).then(([status, body]) =>
      response.writeHead(status, { 'Content-Type': 'application/json' }).end(JSON.stringify(body)),
    )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const issuer = `${tls ? 'https' : 'http'}://127.0.0.1:${server.address().port}`
  const provider = {
    issuer,
    keys: [newKey('first')],
    requests: [],
    isDown: false,
    token(claims, { kid, privateKey } = provider.keys[0], alg = 'ES256') {
      const iat = Math.floor(Date.now() / 1000)
      const signed = `${encoded({ alg, kid })}.${encoded({ iss: issuer, aud: client.id, sub: '1', iat, exp: iat + 3_600, ...claims })}`
      return `${signed}.${sign('sha256', Buffer.from(signed), { key: privateKey, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`
    },
    async stop() {
      server.closeAllConnections()
      await once(server.close(), 'close')
    },
  }
  return provider
}
