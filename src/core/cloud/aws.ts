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
// With `role_arn`, these credentials are then used to assume that role. AWS' library reads the profiles, and logs in
// for those without keys. It is loaded only if a file with profiles exists, so saved receivers never run it.
import { awsHost } from '../base/aws/domain.ts'
import { PromhiveError } from '../base/errors.ts'
import { unlessUnusable } from '../base/file-errors.ts'
import type { AwsFile, AwsProfile, AwsSession as Session } from '../ports/clouds.ts'
import { hasOptionalFile } from '../ports/disk.ts'
import { signRequest, type AwsCredentials, type AwsRequest } from '../base/aws/sigv4.ts'
import { decodeText } from '../base/text-file.ts'
import type { SigV4Options } from '../model/http-options.ts'
import { withRetries, type Api } from './api.ts'
import { libraryLogin } from './library-login.ts'
import type { LoginPorts } from './login-ports.ts'
import { Renewal } from '../ports/renewal.ts'
import { readXml } from './xml.ts'

type OptionalSetting = 'useFipsStsEndpoint' | 'sessionName' | 'tags'
/** The settings of a configuration section, such as `sigv4`. A text that is not set is ''. */
type AwsSettings = Omit<SigV4Options, 'serviceName' | OptionalSetting> & Partial<Pick<SigV4Options, OptionalSetting>>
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
/** The parameters of a request to AWS' Security Token Service (STS). Those that are undefined are not sent. */
type StsParameters = Readonly<Record<string, string | undefined>>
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
/** In place of a profile's name: the profile that the environment names, or else `default`. */
const defaultProfile = ''
/** The keys of a profile that lead to credentials. `role_arn` is none, because it needs them. */
const credentialKey = /^(aws_access_key_id|source_profile|sso_\w+|login_session|credential_process|credential_source)$/

/** The ports that finding an account needs. */
type AwsPorts = Pick<LoginPorts, 'clock' | 'environment'> &
  Readonly<{ clouds: Pick<LoginPorts['clouds'], 'aws'>; disk: Pick<LoginPorts['disk'], 'read' | 'exists'> }>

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
      this.#region ||= (await this.#keysOf(this.#profile(profile))).get('region') ?? ''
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

  /** Without `credentials`, the request is not signed. */
  async #send(
    api: Api,
    { service, endpoint, headers, path = '/', body }: Call,
    credentials: AwsCredentials | null,
  ): Promise<Uint8Array> {
    const url = `${(endpoint || (await this.#serviceUrl(service))).replace(/\/+$/, '')}${path}`
    const method = body === undefined ? 'GET' : 'POST'
    const scope = { region: this.#region, service }
    const request = { method, url, headers, body: body ?? '' }
    const signedHeaders = credentials ? signRequest(request, scope, credentials, this.#ports.clock.nowMs()) : headers
    const bodyOption = body === undefined ? {} : { body: new TextEncoder().encode(body) }
    return (await api.request(url, { method, headers: signedHeaders, ...bodyOption })).body
  }

  /** The service's URL in this account's region, unless the environment overrides it, as for AWS' own tools. */
  async #serviceUrl(service: string): Promise<string> {
    const overrideUrl = this.#env(`AWS_ENDPOINT_URL_${service.toUpperCase()}`) || this.#env('AWS_ENDPOINT_URL')
    const ignoresOverride = this.#env('AWS_IGNORE_CONFIGURED_ENDPOINT_URLS').toLowerCase() === 'true'
    if (overrideUrl !== '' && !ignoresOverride) return overrideUrl

    const isFips =
      (service === 'sts' && this.#settings.useFipsStsEndpoint === true) ||
      (this.#followsFipsSetting && (await this.#isOn('use_fips_endpoint')))
    const isDualStack = await this.#isOn('use_dualstack_endpoint')
    return `https://${awsHost(service, this.#region, { isFips, isDualStack })}`
  }

  /** The current credentials. Logs in if there are none, or if they expire soon. */
  async credentials(api: Api): Promise<AwsCredentials> {
    return (await this.#session.current(() => this.#logIn(api))).credentials
  }

  async #logIn(api: Api): Promise<Session> {
    const { roleArn, externalId, sessionName, tags = {} } = this.#settings
    const base = await this.#baseSession(api)
    if (roleArn === '') return base

    const tagParameters = Object.entries(tags).flatMap(([key, value], i): [string, string][] => [
      [`Tags.member.${i + 1}.Key`, key],
      [`Tags.member.${i + 1}.Value`, value],
    ])
    const role = { RoleArn: roleArn, RoleSessionName: sessionName, ExternalId: externalId || undefined }
    return this.#assumeRole(api, { ...role, ...Object.fromEntries(tagParameters) }, base.credentials)
  }

  /** The base credentials, before `role_arn` is assumed. */
  async #baseSession(api: Api): Promise<Session> {
    const { accessKey, secretKey, profile } = this.#settings
    if (accessKey !== '' && !secretKey.isEmpty) return permanentSession(accessKey, secretKey.reveal())
    if (profile !== '') return this.#profileSession(api, profile)

    const key = this.#env('AWS_ACCESS_KEY_ID') || this.#env('AWS_ACCESS_KEY')
    const secret = this.#env('AWS_SECRET_ACCESS_KEY') || this.#env('AWS_SECRET_KEY')
    if (key !== '' && secret !== '') return permanentSession(key, secret, this.#env('AWS_SESSION_TOKEN'))

    const tokenFile = this.#env('AWS_WEB_IDENTITY_TOKEN_FILE')
    const role = this.#env('AWS_ROLE_ARN')
    if (tokenFile === '' || role === '') return this.#profileSession(api, defaultProfile)

    return this.#assumeWebRole(api, { RoleArn: role, RoleSessionName: this.#env('AWS_ROLE_SESSION_NAME') }, tokenFile)
  }

  /**
   * Uses the role of the container or instance only if the profile has no credentials, and never because they fail.
   * Roles are assumed here, because the library skips that of a profile which also has keys.
   * @param visited the profiles whose `source_profile` has led to this one.
   */
  async #profileSession(api: Api, name: string, visited: readonly string[] = []): Promise<Session> {
    const profile = this.#profile(name)
    if (visited.includes(profile.name))
      throw new PromhiveError('DISCOVERY', `the source_profile of ${visited.at(-1)} leads to a cycle`)
    const keys = await this.#keysOf(profile)
    // As in Prometheus, the profile of `AWS_DEFAULT_PROFILE` may be missing
    const mustExist = name !== defaultProfile || !['', 'default'].includes(this.#env('AWS_PROFILE'))
    if (keys.size === 0 && mustExist)
      throw new PromhiveError('DISCOVERY', `failed to get shared config profile, ${profile.name}`)

    const usesMachine = visited.length === 0 && !keys.keys().some((key) => credentialKey.test(key))
    const ownSession = (): Promise<Session> =>
      usesMachine ? this.#machineSession(api) : this.#ownSession(api, profile, keys)
    if (!keys.has('role_arn')) return ownSession()

    const role = { RoleArn: keys.get('role_arn'), RoleSessionName: keys.get('role_session_name') }
    const tokenFile = keys.get('web_identity_token_file')
    if (tokenFile !== undefined && !keys.has('aws_access_key_id')) return this.#assumeWebRole(api, role, tokenFile)

    // A chain of profiles ends at the first source that has keys
    const endsChain = visited.length > 0 && keys.has('aws_access_key_id')
    const sourceName = keys.get('source_profile') ?? profile.name
    const source =
      sourceName === profile.name || endsChain
        ? await ownSession()
        : await this.#profileSession(api, sourceName, [...visited, profile.name])
    return this.#assumeRole(api, { ...role, ExternalId: keys.get('external_id') }, source.credentials)
  }

  /** The credentials that a profile has by itself, before its role is assumed. */
  async #ownSession(api: Api, profile: AwsProfile, keys: ReadonlyMap<string, string>): Promise<Session> {
    const accessKey = keys.get('aws_access_key_id')
    const secretKey = keys.get('aws_secret_access_key')
    if (accessKey && secretKey) return permanentSession(accessKey, secretKey, keys.get('aws_session_token'))

    const library = await this.#ports.clouds.aws()
    return libraryLogin(api, (send) => library.logIn(profile, send))
  }

  #assumeWebRole(api: Api, role: StsParameters, tokenFile: string): Promise<Session> {
    const WebIdentityToken = decodeText(this.#ports.disk.read(tokenFile)).trim()
    return this.#assumeRole(api, { ...role, WebIdentityToken }, null)
  }

  /** Exchanges `credentials`, or without them a web identity, for those of a role. */
  async #assumeRole(api: Api, parameters: StsParameters, credentials: AwsCredentials | null): Promise<Session> {
    const action = credentials === null ? 'AssumeRoleWithWebIdentity' : 'AssumeRole'
    const form = new URLSearchParams({ Action: action, Version: '2011-06-15' })
    for (const [name, value] of Object.entries(parameters)) if (value !== undefined) form.set(name, value)
    if (!form.get('RoleSessionName')) form.set('RoleSessionName', `promhive-${Math.floor(this.#ports.clock.nowMs())}`)

    await this.region(api)
    const call = { service: 'sts', endpoint: '', headers: formHeaders, body: form.toString() }
    const xml = readXml(await this.#send(api, call, credentials), `${action}Response`)
    const text = (name: string): string => xml.get(`${action}Result`, 'Credentials', name).text.trim()
    return toSession({
      AccessKeyId: text('AccessKeyId'),
      SecretAccessKey: text('SecretAccessKey'),
      Token: text('SessionToken'),
      Expiration: text('Expiration'),
    })
  }

  async #machineSession(api: Api): Promise<Session> {
    return (await this.#containerSession(api)) ?? this.#instanceSession(api)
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
    const url = await this.#metadataUrl()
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
      if (await this.#isOn('ec2_metadata_v1_disabled')) throw thrown
    }
    return (path) => request('GET', `meta-data/${path}`, headers)
  }

  async #metadataUrl(): Promise<string> {
    const mode = (await this.#setting('ec2_metadata_service_endpoint_mode')).toLowerCase() || 'ipv4'
    if (mode !== 'ipv4' && mode !== 'ipv6')
      throw new PromhiveError('CONFIG_INVALID', `AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE is ${mode}, not IPv4 or IPv6`)

    const endpoint = (await this.#setting('ec2_metadata_service_endpoint')) || instanceMetadata[mode]
    return `${endpoint.replace(/\/+$/, '')}/latest`
  }

  /** A key of the profile, which the variable `AWS_<KEY>` overrides; '' if neither is set. */
  async #setting(key: string): Promise<string> {
    const fromEnvironment = this.#env(`AWS_${key.toUpperCase()}`)
    if (fromEnvironment !== '') return fromEnvironment
    // An unusable file must not stop a login that does not need it
    const profile = unlessUnusable(() => this.#profile(this.#settings.profile))
    return profile === null ? '' : ((await this.#keysOf(profile)).get(key) ?? '')
  }

  async #isOn(key: string): Promise<boolean> {
    return (await this.#setting(key)).toLowerCase() === 'true'
  }

  async #keysOf(profile: AwsProfile): Promise<ReadonlyMap<string, string>> {
    if (profile.config.text === '' && profile.credentials.text === '') return new Map()
    return (await this.#ports.clouds.aws()).profileKeys(profile)
  }

  #profile(name: string): AwsProfile {
    const { disk } = this.#ports
    const read = (variable: string, fileName: string): AwsFile => {
      const path = this.#env(variable) || `${this.#env('HOME')}/.aws/${fileName}`
      return { path, text: hasOptionalFile(disk, path) ? decodeText(disk.read(path)) : '' }
    }
    return {
      name: name || this.#env('AWS_PROFILE') || this.#env('AWS_DEFAULT_PROFILE') || 'default',
      config: read('AWS_CONFIG_FILE', 'config'),
      credentials: read('AWS_SHARED_CREDENTIALS_FILE', 'credentials'),
    }
  }

  #env(name: string): string {
    return this.#ports.environment[name] ?? ''
  }
}

export const formHeaders = { 'Content-Type': 'application/x-www-form-urlencoded; charset=utf-8' }

/** A session that never expires. */
function permanentSession(accessKey: string, secretKey: string, sessionToken = ''): Session {
  return { credentials: { accessKey, secretKey, sessionToken }, untilMs: Infinity }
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
