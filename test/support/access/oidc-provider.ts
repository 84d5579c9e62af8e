// A real OpenID provider on loopback, with a form that takes any known user without a password.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import Provider from 'oidc-provider'

export const clientSecret = 'secret-of-the-client'

/** @param users claims by name. */
export async function startProvider(port, redirectUris, users) {
  const issuer = `http://127.0.0.1:${port}`
  const provider = new Provider(issuer, {
    clients: [{ client_id: 'promhive', client_secret: clientSecret, redirect_uris: redirectUris }],
    ttl: { Interaction: 600, Grant: 600, Session: 600, AccessToken: 600, IdToken: 600 },
    pkce: { required: () => true },
    claims: { openid: ['sub'], email: ['email', 'email_verified'], profile: ['name'], groups: ['groups'] },
    // The built-in pages load fonts from another site.
    features: { devInteractions: { enabled: false } },
    renderError: (context, { error }) => void (context.body = error),
    findAccount: (_, name) => ({ accountId: name, claims: () => ({ sub: name, ...users[name] }) }),
  })
  const signIn = async (request, response) => {
    if (request.method === 'GET') {
      return response
        .setHeader('Content-Type', 'text/html')
        .end('<form method="post"><input name="user"><button>Continue</button></form>')
    }
    const accountId = new URLSearchParams(await text(request)).get('user')
    if (!(accountId in users)) return provider.interactionFinished(request, response, { error: 'access_denied' })
    const grant = new provider.Grant({ accountId, clientId: 'promhive' })
    grant.addOIDCScope('openid email profile groups')
    return provider.interactionFinished(request, response, {
      login: { accountId },
      consent: { grantId: await grant.save() },
    })
  }
  const serve = provider.callback()
  const server = createServer(
    (request, response) => void (request.url.startsWith('/interaction/') ? signIn : serve)(request, response),
  )
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return {
    async stop() {
      server.closeAllConnections()
      await once(server.close(), 'close')
    },
  }
}
