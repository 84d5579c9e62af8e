import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { parseConfig } from '../../../../src/config/prometheus-config.ts'
import { Secret } from '../../../../src/core/base/secret.ts'
import { AwsAccount } from '../../../../src/core/cloud/aws.ts'
import { Api } from '../../../../src/core/cloud/api.ts'
import { defaultHttpClientOptions } from '../../../../src/core/model/http-options.ts'
import { memoryFiles } from '../../../support/config-files.ts'
import { discoveryBench } from '../../../support/discovery/discovery.ts'

// Virtual time does not wait for an import
await discoveryBench().ports.clouds.aws()

const home = mkdtempSync(join(tmpdir(), 'promhive-aws-'))
afterAll(() => rmSync(home, { recursive: true }))
const config = join(home, 'config')
writeFileSync(
  config,
  '[default]\nregion = eu-west-1\n\n[profile base]\naws_access_key_id = BASE\r\naws_secret_access_key = s\n[profile  role]\n# a role\nrole_arn=arn:x\nsource_profile=base\n' +
    '[profile self]\nrole_arn=arn:x\nsource_profile=self\naws_access_key_id=SELF\naws_secret_access_key=s\n' +
    '[profile keyed]\nrole_arn=arn:x\nrole_session_name=mine\naws_access_key_id=KEYED\naws_secret_access_key=s\n' +
    '[profile north]\nregion = eu-north-1\n' +
    '[profile commented]\naws_access_key_id = A#1 # rotated in May\naws_secret_access_key = s\n' +
    '[profile indented]\n  aws_access_key_id = INDENTED\n  aws_secret_access_key = s\ns3 =\n  aws_access_key_id = NESTED\n' +
    '[profile quoted]\naws_access_key_id = "QUOTED"\t; old\naws_secret_access_key = s\n',
)
const prefixed = join(home, 'prefixed')
writeFileSync(
  prefixed,
  '[profile default]\nregion = eu-west-1\naws_access_key_id = PREFIXED\naws_secret_access_key = s\n',
)
writeFileSync(join(home, 'token'), 'web-token\n')

const section = { region: '', accessKey: '', secretKey: new Secret(''), profile: '', roleArn: '', externalId: '' }
const sts = (action: string) =>
  `<${action}Response><${action}Result><Credentials><AccessKeyId>${action}</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>` +
  `<Expiration>2023-11-14T23:13:20Z</Expiration></Credentials></${action}Result></${action}Response>`

const rows: [what: string, access: Partial<typeof section>, environment: Record<string, string>, key: string][] = [
  [
    'keys of the section',
    { accessKey: 'OWN', secretKey: new Secret('s') },
    { AWS_ACCESS_KEY_ID: 'ENV', AWS_SECRET_ACCESS_KEY: 's' },
    'OWN',
  ],
  ['environment', {}, { AWS_ACCESS_KEY_ID: 'ENV', AWS_SECRET_ACCESS_KEY: 's' }, 'ENV'],
  ['profile', { profile: 'base' }, { AWS_ACCESS_KEY_ID: 'ENV', AWS_SECRET_ACCESS_KEY: 's' }, 'BASE'],
  ['role of a profile', { profile: 'role' }, {}, 'AssumeRole'],
  ['role of a profile that is its own source', { profile: 'self' }, {}, 'AssumeRole'],
  ['role of a profile with keys and no source', { profile: 'keyed' }, {}, 'AssumeRole'],
  ['[profile default]', {}, { AWS_CONFIG_FILE: prefixed }, 'PREFIXED'],
  [
    'a profile with only a region',
    { profile: 'north' },
    { AWS_CONTAINER_CREDENTIALS_FULL_URI: 'http://agent:8080/' },
    'CONTAINER',
  ],
  ['a value before a comment', { profile: 'commented' }, {}, 'A#1'],
  ['indented keys', { profile: 'indented' }, {}, 'INDENTED'],
  ['a value in quotes', { profile: 'quoted' }, {}, 'QUOTED'],
  ['role of the section', { profile: 'base', roleArn: 'arn:y' }, {}, 'AssumeRole'],
  [
    'web identity',
    {},
    { AWS_ROLE_ARN: 'arn:z', AWS_WEB_IDENTITY_TOKEN_FILE: join(home, 'token') },
    'AssumeRoleWithWebIdentity',
  ],
  ['container', {}, { AWS_CONTAINER_CREDENTIALS_FULL_URI: 'http://agent:8080/v1/credentials' }, 'CONTAINER'],
]
it.each(rows)('signs with: %s', async (_, access, environment, key) => {
  const { network, ports, clock } = discoveryBench()
  const signed: string[] = []
  let logins = 0
  network.serve('sts.eu-west-1.amazonaws.com', ({ body }) => {
    logins++
    return {
      status: 200,
      body: new TextEncoder().encode(sts(new URLSearchParams(new TextDecoder().decode(body)).get('Action')!)),
    }
  })
  network.serve('agent:8080', () => ({
    status: 200,
    body: new TextEncoder().encode('{"AccessKeyId":"CONTAINER","SecretAccessKey":"s"}'),
  }))
  network.serve('service:8080', ({ headers }) => {
    signed.push(/Credential=([^/]+)\/\d+\/([^/]+)/.exec(headers['authorization']!)!.slice(1).join(' '))
    return { status: 200 }
  })
  const account = new AwsAccount(
    { ...section, ...access },
    {
      ...ports,
      environment: { AWS_CONFIG_FILE: config, HOME: home, AWS_EC2_METADATA_DISABLED: 'true', ...environment },
    },
  )
  const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)
  const call = async () => {
    const done = account.call(api, { service: 'ec2', endpoint: 'http://service:8080', headers: {}, body: '' })
    await clock.advance(1_000)
    await done
  }
  await call()
  await call()
  expect(signed).toEqual([`${key} eu-west-1`, `${key} eu-west-1`])
  const once = logins
  expect(once).toBeLessThanOrEqual(1)
  await clock.advance(3_400_000) // the session ends in five minutes
  await call()
  expect(logins).toBe(once * 2)
})

it('names and tags the session of a role', async () => {
  const { network, ports, clock } = discoveryBench()
  let form = new URLSearchParams()
  network.serve('sts.eu-west-1.amazonaws.com', ({ body }) => {
    form = new URLSearchParams(new TextDecoder().decode(body))
    return { status: 200, body: new TextEncoder().encode(sts('AssumeRole')) }
  })
  const { config, problems } = parseConfig(
    'remote_write: [{url: "http://r/", sigv4: {region: eu-west-1, access_key: A, secret_key: s, role_arn: arn, session_name: me@here, tags: {team: a, env: b}}}]',
    'p.yml',
    memoryFiles({}),
  )
  expect(problems).toEqual([])
  const account = new AwsAccount(config!.remoteWrite[0]!.sigv4!, ports)
  const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)
  const signed = account.sign(api, 'aps', { method: 'POST', url: 'http://r/', headers: {}, body: '' })
  await clock.advance(1_000)
  await signed
  const { Action: _, Version: __, RoleArn: ___, ...rest } = Object.fromEntries(form)
  expect(rest).toEqual({
    RoleSessionName: 'me@here',
    'Tags.member.1.Key': 'team',
    'Tags.member.1.Value': 'a',
    'Tags.member.2.Key': 'env',
    'Tags.member.2.Value': 'b',
  })
})

it.each([
  ['session_name: ab', 'session_name can only be used with role_arn'],
  [
    'role_arn: a, session_name: a b',
    'session_name must match ^[\\w+=,.@-]{2,64}$ (2-64 alphanumeric and +=,.@- characters)',
  ],
  ['tags: {a: b}', 'tags can only be used with role_arn'],
  ["role_arn: a, tags: {'': b}", 'tag key must not be empty'],
])('refuses sigv4 with %s', (sigv4, message) => {
  const { problems } = parseConfig(`remote_write: [{url: "http://r/", sigv4: {${sigv4}}}]`, 'p.yml', memoryFiles({}))
  expect(problems.map((problem) => problem.message)).toEqual([message])
})

it.each(['ecs', 'msk', 'mq', 'elasticache', 'rds'])('%s refuses to ask none at a time', (kind) => {
  const { problems } = parseConfig(
    `scrape_configs: [{job_name: j, ${kind}_sd_configs: [{request_concurrency: 0}]}]`,
    'p.yml',
    memoryFiles({}),
  )
  expect(problems.map((problem) => problem.message)).toEqual([
    `${kind}_sd: request_concurrency must be positive, got 0`,
  ])
})

it.each([
  ['eu-west-1', 'amazonaws.com'],
  ['us-gov-west-1', 'amazonaws.com'],
  ['cn-north-1', 'amazonaws.com.cn'],
  ['eusc-de-east-1', 'amazonaws.eu'],
  ['us-iso-east-1', 'c2s.ic.gov'],
  ['us-isob-east-1', 'sc2s.sgov.gov'],
  ['eu-isoe-west-1', 'cloud.adc-e.uk'],
  ['us-isof-south-1', 'csp.hci.ic.gov'],
])('services of %s are below %s', async (region, domain) => {
  const { network, ports, clock } = discoveryBench()
  network.serve(`rds.${region}.${domain}`, () => ({ status: 200, body: new TextEncoder().encode('here') }))
  const account = new AwsAccount({ ...section, region, accessKey: 'A', secretKey: new Secret('s') }, ports)
  const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)
  const asked = account.call(api, { service: 'rds', endpoint: '', headers: {}, body: '' })
  await clock.advance(1_000)
  expect(new TextDecoder().decode(await asked)).toBe('here')
})

const dualStack = { AWS_USE_DUALSTACK_ENDPOINT: 'true' }
const fips = { AWS_USE_FIPS_ENDPOINT: 'TRUE' }
const variantsFile = join(home, 'variants')
writeFileSync(variantsFile, '[default]\nuse_fips_endpoint = true\nec2_metadata_service_endpoint_mode = IPv6\n')

// The hosts are those that botocore resolves
it.each([
  ['sns', 'eu-west-1', dualStack, 'sns.eu-west-1.api.aws'],
  ['ec2', 'cn-north-1', dualStack, 'ec2.cn-north-1.api.amazonwebservices.com.cn'],
  ['kafka', 'eu-west-1', dualStack, 'kafka-api.eu-west-1.api.aws'],
  ['sts', 'us-east-1', fips, 'sts-fips.us-east-1.amazonaws.com'],
  ['sts', 'us-east-1', { ...fips, ...dualStack }, 'sts-fips.us-east-1.api.aws'],
  ['sts', 'us-gov-west-1', fips, 'sts.us-gov-west-1.amazonaws.com'],
  ['ecs', 'us-gov-west-1', fips, 'ecs-fips.us-gov-west-1.amazonaws.com'],
  ['sts', 'us-east-1', { AWS_CONFIG_FILE: variantsFile }, 'sts-fips.us-east-1.amazonaws.com'],
  [
    'sts',
    'us-east-1',
    { AWS_CONFIG_FILE: variantsFile, AWS_USE_FIPS_ENDPOINT: 'false' },
    'sts.us-east-1.amazonaws.com',
  ],
  ['sts', 'us-east-1', { AWS_CONFIG_FILE: home }, 'sts.us-east-1.amazonaws.com'],
])('%s in %s with %j is at %s', async (service, region, environment, host) => {
  const { ports, clock } = discoveryBench()
  const account = new AwsAccount({ ...section, region }, { ...ports, environment })
  const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)
  expect(await account.serviceUrl(api, service)).toBe(`https://${host}`)
})

it.each([
  ['forSigning', false, fips, 'sts'],
  ['forSigning', false, { AWS_CONFIG_FILE: variantsFile }, 'sts'],
  ['forSigning', true, {}, 'sts-fips'],
  ['forSns', false, fips, 'sts-fips'],
] as const)(
  '%s with use_fips_sts_endpoint %s and %j logs in at %s',
  async (use, useFipsStsEndpoint, environment, name) => {
    const { ports, clock } = discoveryBench()
    const account = AwsAccount[use]({ ...section, region: 'us-east-1', useFipsStsEndpoint }, { ...ports, environment })
    const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)
    expect(await account.serviceUrl(api, 'sts')).toBe(`https://${name}.us-east-1.amazonaws.com`)
  },
)

it.each([
  [{ AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE: 'IPv6' }, '[fd00:ec2::254]'],
  [{ AWS_CONFIG_FILE: variantsFile }, '[fd00:ec2::254]'],
  [{ AWS_CONFIG_FILE: variantsFile, AWS_EC2_METADATA_SERVICE_ENDPOINT: 'http://metadata:81/' }, 'metadata:81'],
])('with %j, the simulated instance metadata is at %s', async (environment, host) => {
  const { network, ports, clock } = discoveryBench()
  const texts: Readonly<Record<string, string>> = {
    '/latest/api/token': 'token',
    '/latest/meta-data/placement/region': 'eu-west-1',
    '/latest/meta-data/iam/security-credentials/': 'role',
    '/latest/meta-data/iam/security-credentials/role': '{"AccessKeyId": "INSTANCE", "SecretAccessKey": "s"}',
  }
  network.serve(host, ({ url }) => ({ status: 200, body: new TextEncoder().encode(texts[url.pathname]) }))
  const account = new AwsAccount(section, { ...ports, environment })
  const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)

  const found = Promise.all([account.region(api), account.credentials(api)])
  await clock.advance(1_000)
  expect(await found).toMatchObject(['eu-west-1', { accessKey: 'INSTANCE' }])
})

/** An account whose role expires after an hour. `call` gives 'ok' or the error's message. */
function assumedRole() {
  const { network, ports, clock } = discoveryBench()
  const state = { logins: 0, calls: 0, stsStatus: 200, response: { status: 200 } }
  network.serve('sts.eu-west-1.amazonaws.com', () => {
    state.logins++
    return { status: state.stsStatus, body: new TextEncoder().encode(sts('AssumeRole')) }
  })
  network.serve('service:8080', () => (state.calls++, state.response))
  const account = new AwsAccount(
    { ...section, profile: 'role' },
    { ...ports, environment: { AWS_CONFIG_FILE: config, HOME: home } },
  )
  const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)
  const call = async () => {
    const outcome = account
      .call(api, { service: 'ec2', endpoint: 'http://service:8080', headers: {} })
      .then(() => 'ok', String)
    await clock.advance(30_000)
    return outcome
  }
  return { clock, state, call }
}

it('uses credentials until they expire if their renewal fails', async () => {
  const { clock, state, call } = assumedRole()
  await call()
  state.stsStatus = 500
  await clock.advance(3_400_000)
  expect([await call(), state.logins]).toEqual(['ok', 2])
  await clock.advance(200_000)
  expect(await call()).toContain('answered 500')
})

it.each([
  [401, 2],
  [403, 2],
  [404, 1],
])('two calls with status %i take %i logins', async (status, logins) => {
  const { state, call } = assumedRole()
  state.response = { status }
  await call()
  await call()
  expect(state.logins).toBe(logins)
})

it.each([
  ['5', 5],
  ['6', 1],
])('with a timeout of 5 s, Retry-After: %s gives %i attempts', async (seconds, calls) => {
  const { state, call } = assumedRole()
  state.response = { status: 429, headers: { 'retry-after': seconds } }
  expect(await call()).toContain('answered 429')
  expect(state.calls).toBe(calls)
})

it('signing uses the region of a named profile, and discovery does not, as in Prometheus', async () => {
  const ports = {
    ...discoveryBench().ports,
    environment: { AWS_CONFIG_FILE: config, HOME: home, AWS_EC2_METADATA_DISABLED: 'true' },
  }
  const access = { ...section, profile: 'north' }
  expect(await AwsAccount.forSigning(access, ports).region(null)).toBe('eu-north-1')
  expect(await AwsAccount.forSigning({ ...access, profile: 'base' }, ports).region(null)).toBe('eu-west-1')
  expect(await new AwsAccount(access, ports).region(null)).toBe('eu-west-1')
})

it.each([
  ['keyed', {}],
  ['', { AWS_ROLE_ARN: 'arn:z', AWS_WEB_IDENTITY_TOKEN_FILE: join(home, 'token'), AWS_ROLE_SESSION_NAME: 'mine' }],
])('uses the session name of the profile "%s" or the environment', async (profile, environment) => {
  const { network, ports, clock } = discoveryBench()
  let form = new URLSearchParams()
  network.serve('sts.eu-west-1.amazonaws.com', ({ body }) => {
    form = new URLSearchParams(new TextDecoder().decode(body))
    return { status: 200, body: new TextEncoder().encode(sts(form.get('Action')!)) }
  })
  const account = new AwsAccount(
    { ...section, profile },
    { ...ports, environment: { AWS_CONFIG_FILE: config, HOME: home, ...environment } },
  )
  const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)
  await Promise.all([account.credentials(api), clock.advance(1_000)])
  expect(form.get('RoleSessionName')).toBe('mine')
})

it.each([
  { name: 'read with a token', status: 200, environment: {}, key: 'with token' },
  { name: 'read without a refused token', status: 403, environment: {}, key: 'without token' },
  {
    name: 'not read without a token if version 1 is off',
    status: 403,
    environment: { AWS_EC2_METADATA_V1_DISABLED: 'true' },
    key: undefined,
  },
])('simulated instance metadata is $name', async ({ status, environment, key }) => {
  const { network, ports, clock } = discoveryBench()
  network.serve('169.254.169.254', ({ method, url, headers }) => {
    const given = {
      AccessKeyId: headers['x-aws-ec2-metadata-token'] ? 'with token' : 'without token',
      SecretAccessKey: 's',
    }
    return {
      status: method === 'PUT' ? status : 200,
      body: Buffer.from(url.pathname.endsWith('/role') ? JSON.stringify(given) : 'role'),
    }
  })
  const api = new Api(ports.http.client(defaultHttpClientOptions), clock, 5_000, 't', new AbortController().signal)
  const asked = new AwsAccount(section, { ...ports, environment }).credentials(api).catch(() => null)
  await clock.advance(1_000)
  expect((await asked)?.accessKey).toBe(key)
})
