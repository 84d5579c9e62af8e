// One server on loopback in place of the services of AWS that issue credentials, and of one that takes them.
import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import type { Http } from '../../../src/core/ports/http.ts'
import { Exporter } from '../exporter.ts'

/** A command line for `credential_process`. */
export const keyProgram = (key: string): string =>
  `echo '${JSON.stringify({ Version: 1, AccessKeyId: key, SecretAccessKey: 's' })}'`

/** Stores a token as `aws sso login` does, and returns the text of a default profile that uses it. */
export function ssoProfile(home: string, role: string, { isExpired = false } = {}): string {
  const cache = join(home, '.aws/sso/cache')
  mkdirSync(cache, { recursive: true })
  const token = {
    accessToken: isExpired ? 'expired' : 'valid',
    expiresAt: isExpired ? '2001-01-01T00:00:00Z' : '2999-01-01T00:00:00Z',
    clientId: 'client',
    clientSecret: 'secret',
    refreshToken: 'refresh',
  }
  // The library remembers the tokens of a session by its name
  const session = createHash('sha1').update(home).digest('hex')
  writeFileSync(join(cache, `${createHash('sha1').update(session).digest('hex')}.json`), JSON.stringify(token))
  return (
    `[default]\nsso_session = ${session}\nsso_account_id = 1\nsso_role_name = ${role}\n` +
    `[sso-session ${session}]\nsso_region = eu-north-1\nsso_start_url = https://sso.test/start\n`
  )
}

/** A role's access key is its ARN or name. `hostKey` is that of the container and of the instance. */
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
    const { pathname, searchParams } = new URL(request.url, 'http://aws')
    const body = await text(request)
    const form = new URLSearchParams(body)
    const action = form.get('Action')
    const [, key] = /Credential=([^/]+)/.exec(request.headers.authorization ?? '') ?? []
    calls.push(`${action ?? pathname}${key === undefined ? '' : ` by ${key}`}`)

    if (pathname === '/token' && JSON.parse(body).refreshToken === 'refresh')
      return response.end(JSON.stringify({ accessToken: 'valid', expiresIn: 3600 }))
    if (pathname === '/federation/credentials' && request.headers['x-amz-sso_bearer_token'] === 'valid') {
      const accessKeyId = searchParams.get('role_name')
      const roleCredentials = { accessKeyId, secretAccessKey: 's', sessionToken: 't', expiration: expiresMs }
      return response.end(JSON.stringify({ roleCredentials }))
    }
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
