// One server on loopback in place of the services of AWS that issue credentials, and of one that takes them.
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import type { Http } from '../../../src/core/ports/http.ts'
import { Exporter } from '../exporter.ts'

/** A role's access key is its ARN. `hostKey` is that of the container and of the instance. */
export async function fakeAws({ hostKey = 'HOST' } = {}) {
  /** Each request, as `<action or path> by <access key>`; without the key if it is not signed. */
  const calls: string[] = []
  const expiresMs = Date.now() + 3_600_000
  const hostCredentials = JSON.stringify({
    AccessKeyId: hostKey,
    SecretAccessKey: 's',
    Token: 't',
    Expiration: new Date(expiresMs),
  })
  const bodies = {
    '/container': hostCredentials,
    '/latest/api/token': 'token',
    '/latest/meta-data/iam/security-credentials/': 'role',
    '/latest/meta-data/iam/security-credentials/role': hostCredentials,
  }

  const server = await Exporter.start(async (request, response) => {
    const { pathname } = new URL(request.url, 'http://aws')
    const form = new URLSearchParams(await text(request))
    const action = form.get('Action')
    const [, key] = /Credential=([^/]+)/.exec(request.headers.authorization ?? '') ?? []
    calls.push(`${action ?? pathname}${key === undefined ? '' : ` by ${key}`}`)

    if (!action?.startsWith('AssumeRole')) return response.end(bodies[pathname] ?? '')
    return response.end(
      `<${action}Response><${action}Result><Credentials><AccessKeyId>${form.get('RoleArn')}</AccessKeyId>` +
        `<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>` +
        `<Expiration>${new Date(expiresMs).toISOString()}</Expiration></Credentials></${action}Result></${action}Response>`,
    )
  })
  onTestFinished(() => server.stop())
  const url = `http://${server.address}`

  return {
    url,
    calls,
    /** Leads every client of AWS here, also those that open connections of their own. */
    environment: { AWS_ENDPOINT_URL: url, AWS_EC2_METADATA_SERVICE_ENDPOINT: url },
    /** For clients without that environment: sends all requests here, whatever host they name. */
    asEveryHost: (http: Http): Http => ({
      client(options) {
        const client = http.client(options)
        return {
          request: (request) => client.request({ ...request, url: request.url.replace(/^\w+:\/\/[^/]+/, url) }),
          close: () => client.close(),
        }
      },
    }),
  }
}
