// A real server logs in to each cloud for remote write, so with the libraries as the build has bundled them. Every
// address that a library could choose is set to a fake on loopback.
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { fakeAws, keyProgram, ssoProfile } from '../support/clouds/aws.ts'
import { Exporter } from '../support/exporter.ts'
import { canMount } from '../support/machines/namespace-rights.ts'
import { ServerHome } from '../support/server.ts'

const arcKeyFile = '/var/opt/azcmagent/tokens/a.key'

/** The receiver of remote write, Google's exchange of tokens, and Azure's agents for managed identities. */
async function fakeServices() {
  const authorizations = new Map()
  const server = await Exporter.start(async (request, response) => {
    const { pathname } = new URL(request.url, 'http://fake')
    const { authorization, 'x-identity-header': identityHeader } = request.headers
    const form = new URLSearchParams(await text(request))
    const issue = (token) => {
      const expiry = { expires_in: 3600, expires_on: Math.round(Date.now() / 1000) + 3600 }
      response.end(JSON.stringify({ access_token: token, resource: 'r', ...expiry }))
    }

    if (pathname === '/exchange') return issue(form.get('subject_token'))
    if (pathname === '/app-service') return issue(identityHeader)
    if (pathname === '/arc' && authorization !== undefined) return issue(authorization.replace('Basic ', ''))
    if (pathname === '/arc') return response.writeHead(401, { 'www-authenticate': `Basic realm=${arcKeyFile}` }).end()
    authorizations.set(pathname.slice(1), /Credential=\w+/.exec(authorization)?.[0] ?? authorization)
    return response.end()
  })
  onTestFinished(() => server.stop())
  return { url: `http://${server.address}`, received: () => Object.fromEntries(authorizations) }
}

/** Starts a server that scrapes an exporter, and has one section of remote write for each of `logins`. */
async function serve({ url, logins, files = () => ({}), variables, wrap = [] }) {
  const aws = await fakeAws()
  const exporter = await Exporter.text(() => 'a 1\n')
  const home = new ServerHome({ config: '' })
  const config = {
    scrape_configs: [{ job_name: 'j', scrape_interval: '1s', static_configs: [{ targets: [exporter.address] }] }],
    remote_write: Object.entries(logins(home.path)).map(([name, login]) => ({
      url: `${url}/${name}`,
      queue_config: { batch_send_deadline: '100ms' },
      ...login,
    })),
  }
  for (const [name, content] of Object.entries(files(home.path))) home.write(name, content)
  home.write('prometheus.yml', JSON.stringify(config))
  const environment = {
    ...aws.environment,
    AZURE_POD_IDENTITY_AUTHORITY_HOST: url,
    GCE_METADATA_HOST: new URL(url).host,
    HOME: home.path,
    ...variables,
  }
  home.wrap = [...wrap, 'env', ...Object.entries(environment).map(([name, value]) => `${name}=${value}`)]

  const server = await home.start()
  onTestFinished(async () => {
    await server.stop()
    await exporter.stop()
    home.remove()
  })
  return server
}

it('logs in by SSO, credential_process, workload identity federation and a managed identity', async () => {
  const { url, received } = await fakeServices()
  const server = await serve({
    url,
    logins: (home) => ({
      sso: { sigv4: { region: 'eu-west-1', profile: 'default' } },
      program: { sigv4: { region: 'eu-west-1', profile: 'program' } },
      google: { google_iam: { credentials_file: join(home, 'google.json') } },
      azure: { azuread: { managed_identity: { client_id: '' } } },
    }),
    files: (home) => ({
      '.aws/config': `${ssoProfile(home, 'SSO', { isExpired: true })}[profile program]\ncredential_process = ${keyProgram('PROGRAM')}`,
      token: 'federated',
      'google.json': JSON.stringify({
        type: 'external_account',
        audience: 'a',
        subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
        token_url: `${url}/exchange`,
        credential_source: { file: join(home, 'token') },
      }),
    }),
    variables: { IDENTITY_ENDPOINT: `${url}/app-service`, IDENTITY_HEADER: 'managed' },
  })

  await expect.poll(received).toEqual({
    sso: 'Credential=SSO',
    program: 'Credential=PROGRAM',
    google: 'Bearer federated',
    azure: 'Bearer managed',
  })
  // Libraries like to print warnings of their own
  expect(server.log.split('\n').filter((line) => line !== '' && !line.startsWith('time='))).toEqual([])
})

it.runIf(canMount())('logs in on a machine of Azure Arc', async () => {
  const { url, received } = await fakeServices()
  const agent = `mount -t tmpfs none /var/opt; mkdir -p $(dirname $0); printf arc > $0; exec "$@"`
  await serve({
    url,
    logins: () => ({ azure: { azuread: { managed_identity: { client_id: '' } } } }),
    variables: { IDENTITY_ENDPOINT: `${url}/arc`, IMDS_ENDPOINT: url },
    wrap: ['unshare', '--map-root-user', '--mount', 'sh', '-ec', agent, arcKeyFile],
  })

  await expect.poll(received).toEqual({ azure: 'Bearer arc' })
})
