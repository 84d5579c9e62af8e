// Finds the region and credentials of an AWS account, and sends signed requests. Credentials come from the same places
// as in AWS' own tools, in this order:
//
// 1. the keys or the profile in the configuration section
// 2. keys in environment variables
// 3. a web identity (the role of a Kubernetes pod)
// 4. the default profile in ~/.aws
// 5. container metadata
// 6. instance metadata
//
// With `role_arn`, these credentials are then used to assume that role.
import { awsHost } from '../base/aws/domain.ts'
import { PromhiveError } from '../base/errors.ts'
import { unlessUnusable } from '../base/file-errors.ts'
import { hasOptionalFile } from '../ports/disk.ts'
import { signRequest, type AwsCredentials, type AwsRequest } from '../base/aws/sigv4.ts'
import { decodeText } from '../base/text-file.ts'
import type { SigV4Options } from '../model/http-options.ts'
import { withRetries, type Api } from './api.ts'
import type { LoginPorts } from './login-ports.ts'
import { Renewal } from './renewal.ts'
import { readXml, type Xml } from './xml.ts'

type OptionalSetting = 'useFipsStsEndpoint' | 'sessionName' | 'tags'
/** The settings of a configuration section, such as `sigv4`. A text that is not set is ''. */
type AwsSettings = Omit<SigV4Options, 'serviceName' | OptionalSetting> & Partial<Pick<SigV4Options, OptionalSetting>>
/** Credentials, and the time at which they expire. */
type Session = Readonly<{ credentials: AwsCredentials; untilMs: number }>
type Call = Readonly<{
  service: string
  /** '' for the endpoint of the environment, or AWS' default. */
  endpoint: string
  headers: Readonly<Record<string, string>>
  /** Includes the query. Default: `/`. */
  path?: string
  /** With a body, the request is a POST, otherwise a GET. */
  body?: string
}>
/** Credentials in the format of container and instance metadata. */
type MetadataCredentials = Readonly<{
  AccessKeyId?: string
  SecretAccessKey?: string
  Token?: string
  Expiration?: string
}>

const instanceMetadata = { ipv4: 'http://169.254.169.254', ipv6: 'http://[fd00:ec2::254]' }
const containerMetadata = 'http://169.254.170.2'
const metadataTimeoutMs = 5_000
/** How long before their expiry credentials are renewed. */
const renewEarlyMs = 300_000
/** In place of a profile's name: the profile that `AWS_PROFILE` names, or else `default`. */
const defaultProfile = ''
/** The longest chain of `source_profile` links. It ends a cycle. */
const profileDepthMax = 5

/** The ports that finding an account needs. */
type AwsPorts = Pick<LoginPorts, 'clock' | 'environment'> &
  Readonly<{ disk: Pick<LoginPorts['disk'], 'read' | 'exists'> }>

export class AwsAccount {
  readonly #settings: AwsSettings
  readonly #ports: AwsPorts
  /** '' until `region` has found it. Methods that need it call `region` first. */
  #region = ''
  /** The profile in which the region is looked up first. */
  #regionProfile = defaultProfile
  /** Whether `AWS_USE_FIPS_ENDPOINT` and its key in a profile apply. */
  #followsFipsSetting = true
  readonly #session: Renewal<Session>

  constructor(settings: AwsSettings, ports: AwsPorts) {
    this.#settings = settings
    this.#ports = ports
    this.#session = new Renewal(ports.clock, renewEarlyMs)
  }

  /**
   * The account of an SNS receiver. As in Alertmanager, the configured profile also supplies the region. In a discovery
   * section, it does not.
   */
  static forSns(settings: AwsSettings, ports: AwsPorts): AwsAccount {
    const account = new AwsAccount(settings, ports)
    account.#regionProfile = settings.profile
    return account
  }

  /**
   * The account that signs remote write and alerts. It differs from that of SNS in one respect: as in Prometheus, only
   * `use_fips_sts_endpoint` selects the FIPS host of STS, which most regions lack.
   */
  static forSigning(settings: AwsSettings, ports: AwsPorts): AwsAccount {
    const account = AwsAccount.forSns(settings, ports)
    account.#followsFipsSetting = false
    return account
  }

  async region(api: Api): Promise<string> {
    const { region } = this.#settings
    this.#region ||= region || this.#env('AWS_REGION') || this.#env('AWS_DEFAULT_REGION')
    for (const profile of [this.#regionProfile, defaultProfile])
      this.#region ||= this.#readProfile(profile).get('region') ?? ''
    if (this.#region === '') {
      // Prometheus requests the region without the section's proxy, although it uses that proxy for credentials
      const readMetadata = await this.#metadataReader(api, { isDirect: true })
      this.#region = await readMetadata('placement/region')
    }
    return this.#region
  }

  /** The URL of a service for this account, without a path. */
  async serviceUrl(api: Api, service: string): Promise<string> {
    await this.region(api)
    return this.#serviceUrl(service)
  }

  /** Sends a signed request. Retries if the service is overloaded or limits the rate. */
  async call(api: Api, call: Call): Promise<Uint8Array> {
    await this.region(api)
    const credentials = await this.credentials(api)
    try {
      return await withRetries(this.#ports.clock, () => this.#send(api, call, credentials))
    } catch (thrown) {
      if (thrown instanceof PromhiveError && [401, 403].includes(Number(thrown.detail['status']))) this.forget()
      throw thrown
    }
  }

  /** Returns the headers that sign another module's request. */
  async sign(api: Api, service: string, request: AwsRequest): Promise<Record<string, string>> {
    const region = await this.region(api)
    return signRequest(request, { region, service }, await this.credentials(api), this.#ports.clock.nowMs())
  }

  /** Must be called when the service has rejected a signature: the next request looks for new credentials. */
  forget(): void {
    this.#session.forget()
  }

  async #send(
    api: Api,
    { service, endpoint, headers, path = '/', body }: Call,
    credentials: AwsCredentials,
  ): Promise<Uint8Array> {
    const url = `${(endpoint || this.#serviceUrl(service)).replace(/\/+$/, '')}${path}`
    const method = body === undefined ? 'GET' : 'POST'
    const scope = { region: this.#region, service }
    const signedHeaders = signRequest(
      { method, url, headers, body: body ?? '' },
      scope,
      credentials,
      this.#ports.clock.nowMs(),
    )
    const bodyOption = body === undefined ? {} : { body: new TextEncoder().encode(body) }
    return (await api.request(url, { method, headers: signedHeaders, ...bodyOption })).body
  }

  /** The service's URL in this account's region, unless the environment overrides it, as for AWS' own tools. */
  #serviceUrl(service: string): string {
    const overrideUrl = this.#env(`AWS_ENDPOINT_URL_${service.toUpperCase()}`) || this.#env('AWS_ENDPOINT_URL')
    const ignoresOverride = this.#env('AWS_IGNORE_CONFIGURED_ENDPOINT_URLS').toLowerCase() === 'true'
    if (overrideUrl !== '' && !ignoresOverride) return overrideUrl

    const isFips =
      (service === 'sts' && this.#settings.useFipsStsEndpoint === true) ||
      (this.#followsFipsSetting && this.#isOn('use_fips_endpoint'))
    return `https://${awsHost(service, this.#region, { isFips, isDualStack: this.#isOn('use_dualstack_endpoint') })}`
  }

  /** The current credentials. Logs in if there are none, or if they expire soon. */
  async credentials(api: Api): Promise<AwsCredentials> {
    return (await this.#session.current(() => this.#logIn(api))).credentials
  }

  async #logIn(api: Api): Promise<Session> {
    const { roleArn, externalId, sessionName, tags } = this.#settings
    const base = await this.#baseSession(api)
    return roleArn === '' ? base : this.#assumeRole(api, roleArn, externalId, base.credentials, sessionName, tags)
  }

  /** The base credentials, before `role_arn` is assumed. */
  async #baseSession(api: Api): Promise<Session> {
    const { accessKey, secretKey, profile } = this.#settings
    if (accessKey !== '' && !secretKey.isEmpty) return permanentSession(accessKey, secretKey.reveal())
    if (profile !== '') return this.#profileSession(api, profile)

    const key = this.#env('AWS_ACCESS_KEY_ID')
    const secret = this.#env('AWS_SECRET_ACCESS_KEY')
    if (key !== '' && secret !== '') return permanentSession(key, secret, this.#env('AWS_SESSION_TOKEN'))

    const tokenFile = this.#env('AWS_WEB_IDENTITY_TOKEN_FILE')
    const role = this.#env('AWS_ROLE_ARN')
    if (tokenFile !== '' && role !== '')
      return this.#webIdentitySession(api, role, tokenFile, this.#env('AWS_ROLE_SESSION_NAME'))

    if (this.#readProfile(defaultProfile).size > 0 && !lacksCredentials(this.#readProfile(defaultProfile)))
      return this.#profileSession(api, defaultProfile)
    return this.#hostSession(api)
  }

  /** The credentials of the container's role, or else of the instance's. */
  async #hostSession(api: Api): Promise<Session> {
    return (await this.#containerSession(api)) ?? (await this.#instanceSession(api))
  }

  /** @param depth the number of `source_profile` links that have led to this profile. */
  async #profileSession(api: Api, name: string, depth = 0): Promise<Session> {
    const keys = this.#readProfile(name)
    const value = (field: string): string => keys.get(field) ?? ''
    const profileName = name || this.#env('AWS_PROFILE') || 'default'
    if (keys.size === 0) throw new PromhiveError('DISCOVERY', `failed to get shared config profile, ${profileName}`)

    const keySession =
      value('aws_access_key_id') === ''
        ? null
        : permanentSession(value('aws_access_key_id'), value('aws_secret_access_key'), value('aws_session_token'))
    if (value('role_arn') !== '') {
      const sessionName = value('role_session_name')
      if (value('web_identity_token_file') !== '')
        return this.#webIdentitySession(api, value('role_arn'), value('web_identity_token_file'), sessionName)

      // The role is assumed with this profile's keys, or with the credentials of the profile that it names
      const source = value('source_profile')
      const isOwnSource = source === profileName || source === ''
      if (isOwnSource && keySession !== null)
        return this.#assumeRole(api, value('role_arn'), value('external_id'), keySession.credentials, sessionName)
      if (!isOwnSource && depth < profileDepthMax) {
        const { credentials } = await this.#profileSession(api, source, depth + 1)
        return this.#assumeRole(api, value('role_arn'), value('external_id'), credentials, sessionName)
      }
    }

    if (keySession !== null) return keySession
    if (depth === 0 && lacksCredentials(keys)) return this.#hostSession(api)
    throw new PromhiveError(
      'DISCOVERY',
      `profile ${profileName} has no keys and no role with a source_profile: other ways to log in are not supported`,
    )
  }

  /** Exchanges `credentials` for those of a role, at AWS' Security Token Service (STS). */
  async #assumeRole(
    api: Api,
    role: string,
    externalId: string,
    credentials: AwsCredentials,
    sessionName = '',
    tags: SigV4Options['tags'] = {},
  ): Promise<Session> {
    const form = {
      Action: 'AssumeRole',
      Version: '2011-06-15',
      RoleArn: role,
      RoleSessionName: sessionName || this.#sessionName(),
    }
    const tagParameters = Object.entries(tags).flatMap(([key, value], i): [string, string][] => [
      [`Tags.member.${i + 1}.Key`, key],
      [`Tags.member.${i + 1}.Value`, value],
    ])
    const externalIdParameters: [string, string][] = externalId === '' ? [] : [['ExternalId', externalId]]
    const body = new URLSearchParams([...Object.entries(form), ...externalIdParameters, ...tagParameters]).toString()
    await this.region(api)
    const response = await this.#send(api, { service: 'sts', endpoint: '', headers: formHeaders, body }, credentials)
    return sessionFromXml(readXml(response, 'AssumeRoleResponse').get('AssumeRoleResult', 'Credentials'))
  }

  async #webIdentitySession(api: Api, role: string, tokenFile: string, sessionName: string): Promise<Session> {
    const WebIdentityToken = decodeText(this.#ports.disk.read(tokenFile)).trim()
    const form = {
      Action: 'AssumeRoleWithWebIdentity',
      Version: '2011-06-15',
      RoleArn: role,
      RoleSessionName: sessionName || this.#sessionName(),
    }
    const body = new TextEncoder().encode(new URLSearchParams({ ...form, WebIdentityToken }).toString())
    await this.region(api)
    const response = await api.request(`${this.#serviceUrl('sts').replace(/\/+$/, '')}/`, {
      method: 'POST',
      headers: formHeaders,
      body,
    })
    return sessionFromXml(
      readXml(response.body, 'AssumeRoleWithWebIdentityResponse').get('AssumeRoleWithWebIdentityResult', 'Credentials'),
    )
  }

  /** Returns null outside containers with a role. */
  async #containerSession(api: Api): Promise<Session | null> {
    const relative = this.#env('AWS_CONTAINER_CREDENTIALS_RELATIVE_URI')
    const url = relative === '' ? this.#env('AWS_CONTAINER_CREDENTIALS_FULL_URI') : containerMetadata + relative
    if (url === '') return null
    const tokenFile = this.#env('AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE')
    const token =
      tokenFile === ''
        ? this.#env('AWS_CONTAINER_AUTHORIZATION_TOKEN')
        : decodeText(this.#ports.disk.read(tokenFile)).trim()
    const headers = token === '' ? {} : { authorization: token }
    return toSession(await api.json<MetadataCredentials>(url, { timeoutMs: metadataTimeoutMs, headers }))
  }

  async #instanceSession(api: Api): Promise<Session> {
    const read = await this.#metadataReader(api, { isDirect: false })
    const roleLines = await read('iam/security-credentials/')
    const role = roleLines.split('\n')[0]!.trim()
    return toSession(JSON.parse(await read(`iam/security-credentials/${role}`)) as MetadataCredentials)
  }

  /**
   * Returns a reader of instance metadata. Like AWS' SDK, it falls back to version 1 if no token arrives,
   * as in a container that is one hop too far from the instance. `isDirect` bypasses any proxy.
   */
  async #metadataReader(
    api: Api,
    { isDirect }: Readonly<{ isDirect: boolean }>,
  ): Promise<(path: string) => Promise<string>> {
    if (this.#env('AWS_EC2_METADATA_DISABLED').toLowerCase() === 'true')
      throw new PromhiveError('DISCOVERY', 'no AWS credentials or region found')
    const url = this.#metadataUrl()
    const request = async (method: 'GET' | 'PUT', path: string, headers: Record<string, string>): Promise<string> => {
      const response = await api.request(`${url}/${path}`, { method, headers, timeoutMs: metadataTimeoutMs, isDirect })
      return new TextDecoder().decode(response.body)
    }
    const headers: Record<string, string> = {}
    try {
      headers['x-aws-ec2-metadata-token'] = await request('PUT', 'api/token', {
        'x-aws-ec2-metadata-token-ttl-seconds': '300',
      })
    } catch (thrown) {
      if (this.#isOn('ec2_metadata_v1_disabled')) throw thrown
    }
    return (path) => request('GET', `meta-data/${path}`, headers)
  }

  #metadataUrl(): string {
    const mode = this.#setting('ec2_metadata_service_endpoint_mode').toLowerCase() || 'ipv4'
    if (mode !== 'ipv4' && mode !== 'ipv6')
      throw new PromhiveError('CONFIG_INVALID', `AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE is ${mode}, not IPv4 or IPv6`)

    const endpoint = this.#setting('ec2_metadata_service_endpoint') || instanceMetadata[mode]
    return `${endpoint.replace(/\/+$/, '')}/latest`
  }

  /** A key of the profile, which the variable `AWS_<KEY>` overrides; '' if neither is set. */
  #setting(key: string): string {
    const fromEnvironment = this.#env(`AWS_${key.toUpperCase()}`)
    if (fromEnvironment !== '') return fromEnvironment
    return unlessUnusable(() => this.#readProfile(this.#settings.profile))?.get(key) ?? ''
  }

  #isOn(key: string): boolean {
    return this.#setting(key).toLowerCase() === 'true'
  }

  /** The keys of a profile, from the config file and the credentials file. */
  #readProfile(name: string): ReadonlyMap<string, string> {
    const profile = name || this.#env('AWS_PROFILE') || 'default'
    const home = `${this.#env('HOME')}/.aws`
    const files = [
      {
        path: this.#env('AWS_CONFIG_FILE') || `${home}/config`,
        sections: profile === 'default' ? ['profile default', 'default'] : [`profile ${profile}`],
      },
      { path: this.#env('AWS_SHARED_CREDENTIALS_FILE') || `${home}/credentials`, sections: [profile] },
    ]

    const { disk } = this.#ports
    const keys = new Map<string, string>()
    for (const { path, sections } of files) {
      if (hasOptionalFile(disk, path)) readSections(decodeText(disk.read(path)), sections, keys)
    }
    return keys
  }

  #sessionName(): string {
    return `promhive-${Math.floor(this.#ports.clock.nowMs())}`
  }

  #env(name: string): string {
    return this.#ports.environment[name] ?? ''
  }
}

export const formHeaders = { 'Content-Type': 'application/x-www-form-urlencoded; charset=utf-8' }

/** Matches a line `[name]` of an INI file, and captures the name. */
const headerPattern = /^\s*\[\s*(.*?)\s*\]/
/** Matches a line `key = value` that is no comment, and captures both. */
const pairPattern = /^\s*([^#;=\s][^=]*?)\s*=\s*(.*?)\s*$/

/** Adds the keys that an INI file has in these sections to `keys`. */
function readSections(text: string, sections: readonly string[], keys: Map<string, string>): void {
  let isInSection = false
  // Indented lines after a key without a value, such as `s3 =`, belong to that key
  let isNested = false
  for (const line of text.split(/\r\n?|\n/)) {
    const [, section] = headerPattern.exec(line) ?? []
    const [, key, value] = pairPattern.exec(line) ?? []
    if (section !== undefined) {
      isInSection = sections.includes(section.replace(/\s+/g, ' '))
      isNested = value === ''
      continue
    }
    if (key === undefined || (isNested && /^\s/.test(line))) continue

    isNested = value === ''
    if (isInSection) keys.set(key.toLowerCase(), profileValue(value!))
  }
}

/** A value in a profile, without a trailing comment and surrounding quotes. */
function profileValue(text: string): string {
  return text
    .replace(/[ \t][#;].*/, '')
    .trim()
    .replace(/^(["'])(.*)\1$/, '$2')
}

/** A session that never expires. */
function permanentSession(accessKey: string, secretKey: string, sessionToken = ''): Session {
  return { credentials: { accessKey, secretKey, sessionToken }, untilMs: Infinity }
}

function sessionFromXml(xml: Xml): Session {
  const text = (name: string): string => xml.get(name).text.trim()
  return toSession({
    AccessKeyId: text('AccessKeyId'),
    SecretAccessKey: text('SecretAccessKey'),
    Token: text('SessionToken'),
    Expiration: text('Expiration'),
  })
}

function toSession({
  AccessKeyId = '',
  SecretAccessKey = '',
  Token = '',
  Expiration = '',
}: MetadataCredentials): Session {
  if (AccessKeyId === '' || SecretAccessKey === '') throw new PromhiveError('DISCOVERY', 'AWS gave no credentials')
  const untilMs = Expiration === '' ? Infinity : Date.parse(Expiration)
  return { credentials: { accessKey: AccessKeyId, secretKey: SecretAccessKey, sessionToken: Token }, untilMs }
}

function lacksCredentials(keys: ReadonlyMap<string, string>): boolean {
  const credentialKeys = ['aws_access_key_id', 'role_arn', 'sso_session', 'sso_start_url', 'credential_process']
  return !credentialKeys.some((key) => keys.has(key))
}
