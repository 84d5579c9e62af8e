// Logs in to Keystone, version 3, which returns a token and a catalog with the URLs of all services.
import { appendAll } from '../base/append-all.ts'
import { PromhiveError } from '../base/errors.ts'
import type { Secret } from '../base/secret.ts'
import { listIn, listOf, type Api } from './api.ts'
import type { LoginPorts } from './login-ports.ts'
import { Renewal } from './renewal.ts'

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
type Access = Readonly<{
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
  catalog: NonNullable<NonNullable<Access['token']>['catalog']>
  untilMs: number
}>

/** How long before its expiry a token is renewed. */
const earlyMs = 60_000

/** @param isRefused true if the last token was rejected, so that a new one is needed. */
export type OpenstackLogin = (api: Api, isRefused?: boolean) => Promise<Cloud>

export function openstackLogin(
  options: OpenstackIdentity,
  { clock, environment }: Pick<LoginPorts, 'clock' | 'environment'>,
): OpenstackLogin {
  const { endpoint, body } = identity(options, environment)
  const session = new Renewal<Session>(clock, earlyMs)
  return async (api, isRefused = false) => {
    if (isRefused) session.forget()
    const { token, catalog } = await session.current(async () => {
      const headers = { 'content-type': 'application/json', accept: 'application/json' }
      const response = await api.request(`${endpoint}/auth/tokens`, {
        method: 'POST',
        headers,
        body: new TextEncoder().encode(JSON.stringify(body)),
      })
      const { token } = JSON.parse(new TextDecoder().decode(response.body)) as Access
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
        // the URLs in some catalogs include the version
        const version = /^\/v[\d.]+/.exec(path)?.[0]
        const whole = version !== undefined && base.endsWith(version) ? base + path.slice(version.length) : base + path
        const found: T[] = []
        for (let url: string | undefined = whole; url !== undefined;) {
          const page: Readonly<Record<string, unknown>> = await api
            .json<Record<string, unknown>>(url, { headers: { 'x-auth-token': token } })
            .catch((thrown) => {
              session.forget() // the token may have been revoked
              throw thrown
            })
          appendAll(found, listIn<T>(page, name))
          const links = listOf(page[`${name}_links`] as readonly Readonly<{ rel: string; href: string }>[] | undefined)
          url = links.find(({ rel }) => rel === 'next')?.href
        }
        return found
      },
    }
  }
}

function endpointOf(catalog: Session['catalog'], service: string, { region, availability }: OpenstackIdentity): string {
  const endpoints = catalog.filter(({ type }) => type === service).flatMap((one) => one.endpoints)
  const found = endpoints.find(
    (one) => one.interface === availability && (region === '' || one.region_id === region || one.region === region),
  )
  if (found === undefined)
    throw new PromhiveError('DISCOVERY', `no ${availability} endpoint of service ${service} in region ${region}`)
  return found.url.replace(/\/+$/, '')
}

/**
 * The endpoint and body of the login request. If the section has no `identity_endpoint`, all values come from the
 * environment variables that `openrc` files set. Throws CONFIG_INVALID if neither has an endpoint.
 */
function identity(
  options: OpenstackIdentity,
  environment: LoginPorts['environment'],
): { endpoint: string; body: object } {
  const own = options.identityEndpoint !== ''
  /** The section's value or, without `identity_endpoint`, the first of these variables that is set. '' if not set. */
  const pick = (value: string, ...names: readonly string[]): string =>
    own ? value : (names.map((name) => environment[name] ?? '').find((text) => text !== '') ?? '')
  const url = pick(options.identityEndpoint, 'OS_AUTH_URL')
  if (url === '')
    throw new PromhiveError('CONFIG_INVALID', 'missing identity_endpoint, and environment variable OS_AUTH_URL')
  const endpoint = `${url.replace(/\/+$/, '').replace(/\/v\d[\d.]*$/, '')}/v3`
  const domain = (id: string, name: string): object => (id !== '' ? { id } : { name })
  const domainId = pick(options.domainId, 'OS_DOMAIN_ID', 'OS_USER_DOMAIN_ID')
  const domainName = pick(options.domainName, 'OS_DOMAIN_NAME', 'OS_USER_DOMAIN_NAME')
  // Here and below, `id + name === ''` tests that neither is set
  const inDomain = domainId + domainName === '' ? {} : { domain: domain(domainId, domainName) }
  const userId = pick(options.userid, 'OS_USERID', 'OS_USER_ID')
  const user = userId !== '' ? { id: userId } : { name: pick(options.username, 'OS_USERNAME'), ...inDomain }
  const credentialId = pick(options.applicationCredentialId, 'OS_APPLICATION_CREDENTIAL_ID')
  const credentialName = pick(options.applicationCredentialName, 'OS_APPLICATION_CREDENTIAL_NAME')
  if (credentialId + credentialName !== '') {
    const secret = pick(options.applicationCredentialSecret.reveal(), 'OS_APPLICATION_CREDENTIAL_SECRET')
    const credential = credentialId !== '' ? { id: credentialId, secret } : { name: credentialName, secret, user }
    return {
      endpoint,
      body: { auth: { identity: { methods: ['application_credential'], application_credential: credential } } },
    }
  }
  const password = pick(options.password.reveal(), 'OS_PASSWORD')
  const projectId = pick(options.projectId, 'OS_PROJECT_ID', 'OS_TENANT_ID')
  const projectName = pick(options.projectName, 'OS_PROJECT_NAME', 'OS_TENANT_NAME')
  const { projectDomainId = '', projectDomainName = '' } = options
  const inOther =
    projectDomainId + projectDomainName === '' ? inDomain : { domain: domain(projectDomainId, projectDomainName) }
  const scope =
    projectId !== ''
      ? { project: { id: projectId } }
      : projectName !== ''
        ? { project: { name: projectName, ...inOther } }
        : undefined
  return {
    endpoint,
    body: { auth: { identity: { methods: ['password'], password: { user: { ...user, password } } }, scope } },
  }
}
