// Logs in to OpenStack's identity service (Keystone, version 3), which returns a token and a catalog with the URLs of
// all services.
import { appendAll } from '../base/append-all.ts'
import { PromhiveError } from '../base/errors.ts'
import type { Secret } from '../base/secret.ts'
import { listIn, listOf, type Api } from './api.ts'
import type { LoginPorts } from './login-ports.ts'
import { Renewal } from '../ports/renewal.ts'

export type OpenstackIdentity = Readonly<{
  identityEndpoint: string
  username: string
  userid: string
  password: Secret
  projectName: string
  projectId: string
  domainName: string
  domainId: string
  applicationCredentialName: string
  applicationCredentialId: string
  applicationCredentialSecret: Secret
  availability: 'public' | 'internal' | 'admin'
  /** '' for the first region of the catalog. */
  region: string
  /** The domain of the project, if it differs from the user's. */
  projectDomainName?: string
  projectDomainId?: string
}>

export type Cloud = Readonly<{
  token: string
  /** The URL of a service, without a trailing slash. */
  endpoint: (service: string) => string
  /** Returns the list `name` from all pages. */
  list: <T>(service: 'compute' | 'network' | 'load-balancer', path: string, name: string) => Promise<T[]>
}>

/** The body of Keystone's response to a login. The token itself is in a header. */
type LoginResponse = Readonly<{
  token?: Readonly<{
    expires_at?: string
    catalog?: readonly Readonly<{
      type: string
      endpoints: readonly Readonly<{ interface: string; region?: string; region_id?: string; url: string }>[]
    }>[]
  }>
}>
type Session = Readonly<{
  token: string
  catalog: NonNullable<NonNullable<LoginResponse['token']>['catalog']>
  untilMs: number
}>

/** How long before its expiry a token is renewed. */
const renewEarlyMs = 60_000

/** @param isRefused true if the last token was rejected, so that a new one is needed. */
export type OpenstackLogin = (api: Api, isRefused?: boolean) => Promise<Cloud>

export function openstackLogin(
  options: OpenstackIdentity,
  { clock, environment }: Pick<LoginPorts, 'clock' | 'environment'>,
): OpenstackLogin {
  const { endpoint, body } = loginRequest(options, environment)
  const session = new Renewal<Session>(clock, renewEarlyMs)
  return async (api, isRefused = false) => {
    if (isRefused) session.forget()
    const { token, catalog } = await session.current(async () => {
      const headers = { 'content-type': 'application/json', accept: 'application/json' }
      const response = await api.request(`${endpoint}/auth/tokens`, {
        method: 'POST',
        headers,
        body: new TextEncoder().encode(JSON.stringify(body)),
      })
      const { token } = JSON.parse(new TextDecoder().decode(response.body)) as LoginResponse
      // A token without a valid expiry counts as expired, so that it is not reused
      const untilMs = Date.parse(token?.expires_at ?? '')
      return {
        token: response.headers['x-subject-token'] ?? '',
        catalog: listOf(token?.catalog),
        untilMs: Number.isNaN(untilMs) ? 0 : untilMs,
      }
    })
    return {
      token,
      endpoint: (service) => endpointOf(catalog, service, options),
      async list<T>(service: string, path: string, name: string): Promise<T[]> {
        const base = endpointOf(catalog, service, options)
        // The URLs in some catalogs already end in the version with which the path begins
        const version = /^\/v[\d.]+/.exec(path)?.[0]
        const repeatsVersion = version !== undefined && base.endsWith(version)
        const firstUrl = repeatsVersion ? base + path.slice(version.length) : base + path

        const items: T[] = []
        for (let url: string | undefined = firstUrl; url !== undefined;) {
          const page: Readonly<Record<string, unknown>> = await api
            .json<Record<string, unknown>>(url, { headers: { 'x-auth-token': token } })
            .catch((thrown) => {
              session.forget() // the token may have been revoked
              throw thrown
            })
          appendAll(items, listIn<T>(page, name))
          const links = listOf(page[`${name}_links`] as readonly Readonly<{ rel: string; href: string }>[] | undefined)
          url = links.find(({ rel }) => rel === 'next')?.href
        }
        return items
      },
    }
  }
}

function endpointOf(catalog: Session['catalog'], service: string, { region, availability }: OpenstackIdentity): string {
  const endpoints = catalog.filter(({ type }) => type === service).flatMap((entry) => entry.endpoints)
  const endpoint = endpoints.find(
    (entry) =>
      entry.interface === availability && (region === '' || entry.region_id === region || entry.region === region),
  )
  if (endpoint === undefined)
    throw new PromhiveError('DISCOVERY', `no ${availability} endpoint of service ${service} in region ${region}`)
  return endpoint.url.replace(/\/+$/, '')
}

/** The field of a login request that identifies a domain; null if neither its ID nor its name is set. */
function domainField(id: string, name: string): object | null {
  if (id !== '') return { domain: { id } }
  if (name !== '') return { domain: { name } }
  return null
}

/**
 * The endpoint and body of the login request. If the section has no `identity_endpoint`, all values come from the
 * environment variables that `openrc` files set. Throws CONFIG_INVALID if neither has an endpoint.
 */
function loginRequest(
  options: OpenstackIdentity,
  environment: LoginPorts['environment'],
): { endpoint: string; body: object } {
  const usesSection = options.identityEndpoint !== ''
  /** The section's value or, without `identity_endpoint`, the first of these variables that is set. '' if not set. */
  const setting = (value: string, ...names: readonly string[]): string => {
    if (usesSection) return value
    return names.map((name) => environment[name] ?? '').find((text) => text !== '') ?? ''
  }

  const url = setting(options.identityEndpoint, 'OS_AUTH_URL')
  if (url === '')
    throw new PromhiveError('CONFIG_INVALID', 'missing identity_endpoint, and environment variable OS_AUTH_URL')
  const urlWithoutVersion = url.replace(/\/+$/, '').replace(/\/v\d[\d.]*$/, '')
  const endpoint = `${urlWithoutVersion}/v3`

  const domainId = setting(options.domainId, 'OS_DOMAIN_ID', 'OS_USER_DOMAIN_ID')
  const domainName = setting(options.domainName, 'OS_DOMAIN_NAME', 'OS_USER_DOMAIN_NAME')
  const userDomain = domainField(domainId, domainName) ?? {}
  const userId = setting(options.userid, 'OS_USERID', 'OS_USER_ID')
  const user = userId !== '' ? { id: userId } : { name: setting(options.username, 'OS_USERNAME'), ...userDomain }

  const credentialId = setting(options.applicationCredentialId, 'OS_APPLICATION_CREDENTIAL_ID')
  const credentialName = setting(options.applicationCredentialName, 'OS_APPLICATION_CREDENTIAL_NAME')
  if (credentialId !== '' || credentialName !== '') {
    const secret = setting(options.applicationCredentialSecret.reveal(), 'OS_APPLICATION_CREDENTIAL_SECRET')
    const credential = credentialId !== '' ? { id: credentialId, secret } : { name: credentialName, secret, user }
    return {
      endpoint,
      body: { auth: { identity: { methods: ['application_credential'], application_credential: credential } } },
    }
  }

  const password = setting(options.password.reveal(), 'OS_PASSWORD')
  const projectId = setting(options.projectId, 'OS_PROJECT_ID', 'OS_TENANT_ID')
  const projectName = setting(options.projectName, 'OS_PROJECT_NAME', 'OS_TENANT_NAME')
  const { projectDomainId = '', projectDomainName = '' } = options
  const projectDomain = domainField(projectDomainId, projectDomainName) ?? userDomain
  let scope: object | undefined
  if (projectId !== '') scope = { project: { id: projectId } }
  else if (projectName !== '') scope = { project: { name: projectName, ...projectDomain } }
  return {
    endpoint,
    body: { auth: { identity: { methods: ['password'], password: { user: { ...user, password } } }, scope } },
  }
}
