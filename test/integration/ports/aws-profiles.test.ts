// The logins of AWS' library, with real files and programs. Its own connections are led to a fake on loopback.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Cancel } from '../../../src/core/base/cancel.ts'
import { Secret } from '../../../src/core/base/secret.ts'
import { Api } from '../../../src/core/cloud/api.ts'
import { AwsAccount } from '../../../src/core/cloud/aws.ts'
import { defaultHttpClientOptions } from '../../../src/core/model/http-options.ts'
import { nodeClock } from '../../../src/core/ports/node/clock.ts'
import { nodeClouds } from '../../../src/core/ports/node/clouds/clouds.ts'
import { nodeDisk } from '../../../src/core/ports/node/disk.ts'
import { nodeHttp } from '../../../src/core/ports/node/http/http.ts'
import { fakeAws, keyProgram, ssoProfile } from '../../support/clouds/aws.ts'
import { temporaryDirectory } from '../../support/processes.ts'

const section = { region: 'eu-west-1', accessKey: '', secretKey: new Secret(''), profile: '', roleArn: '' }
const keys = (key) => `aws_access_key_id = ${key}\naws_secret_access_key = s`

/** `logIn` writes ~/.aws/config, and gives the access key or the error. `hosts` went through the section's client. */
async function machine(variables = {}) {
  const directory = temporaryDirectory()
  const home = directory.path
  const aws = await fakeAws()
  const environment = {
    HOME: home,
    AWS_CONFIG_FILE: join(home, 'config'),
    AWS_EC2_METADATA_SERVICE_ENDPOINT: aws.url,
    ...variables,
  }
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value)

  const hosts = []
  const client = aws.asEveryHost(nodeHttp({ environment: {}, userAgent: 'test' })).client(defaultHttpClientOptions)
  const request = (options) => (hosts.push(new URL(options.url).host), client.request(options))
  const api = new Api({ request }, nodeClock(), 30_000, 'test', new Cancel())
  const account = new AwsAccount(section, { clock: nodeClock(), clouds: nodeClouds(), disk: nodeDisk(), environment })
  onTestFinished(async () => {
    vi.unstubAllEnvs()
    await client.close()
    directory.remove()
  })

  const logIn = (config) => {
    writeFileSync(environment.AWS_CONFIG_FILE, config)
    account.forget()
    return account.credentials(api).then(
      ({ accessKey }) => accessKey,
      ({ message }) => message,
    )
  }
  return { home, hosts, calls: aws.calls, logIn }
}

it("logs in by SSO with the section's client, and renews an expired token", async () => {
  const { home, hosts, logIn } = await machine()
  expect(await logIn(ssoProfile(home, 'READER', { isExpired: true }))).toBe('READER')
  expect(hosts).toEqual(['oidc.eu-north-1.amazonaws.com', 'portal.sso.eu-north-1.amazonaws.com'])
})

it('runs credential_process, also as the source of a role', async () => {
  const { calls, logIn } = await machine()
  const program = `credential_process = ${keyProgram('PROGRAM')}`
  expect(await logIn(`[default]\n${program}`)).toBe('PROGRAM')
  expect(await logIn(`[default]\nrole_arn = A\nsource_profile = p\n[profile p]\n${program}`)).toBe('A')
  expect(await logIn(`[default]\nrole_arn = B\n${program}`)).toBe('B')
  expect(calls).toEqual(['AssumeRole by PROGRAM', 'AssumeRole by PROGRAM'])
})

it('prefers SSO to credential_process in the same profile, as Prometheus does', async () => {
  const { home, logIn } = await machine()
  const program = `credential_process = ${keyProgram('PROGRAM')}`
  expect(await logIn(ssoProfile(home, 'READER').replace('[default]', `[default]\n${program}`))).toBe('READER')
  expect(await logIn(`${ssoProfile(home, 'READER').replace('[default]', '[profile p]')}[default]\n${program}`)).toBe(
    'PROGRAM',
  )
})

it('assumes a role with credential_source or a web identity', async () => {
  const { home, calls, logIn } = await machine()
  expect(await logIn('[default]\nrole_arn = A\ncredential_source = Ec2InstanceMetadata')).toBe('A')
  expect(calls.at(-1)).toBe('AssumeRole by HOST')

  writeFileSync(join(home, 'token'), 'token\n')
  expect(await logIn(`[default]\nrole_arn = B\nweb_identity_token_file = ${home}/token`)).toBe('B')
  expect(calls.at(-1)).toBe('AssumeRoleWithWebIdentity')
})

it.each([
  ['a source with keys and a role', `source_profile = p\n[profile p]\nrole_arn = B\n${keys('OWN')}`, ['OWN', 'B']],
  [
    'a source with keys and a source',
    `source_profile = p\n[profile p]\nrole_arn = B\nsource_profile = q\n${keys('OWN')}\n[profile q]\n${keys('Q')}`,
    ['OWN', 'B'],
  ],
  ['keys and credential_source', `credential_source = Ec2InstanceMetadata\n${keys('OWN')}`, ['OWN']],
  [
    'two sources',
    `source_profile = p\ncredential_source = Environment\n${keys('OWN')}\n[profile p]\n${keys('P')}`,
    ['P'],
  ],
  ['mfa_serial', `mfa_serial = m\nsource_profile = p\n[profile p]\n${keys('P')}`, ['P']],
])('assumes each role of a profile with %s', async (_, rest, signers) => {
  const { calls, logIn } = await machine()
  expect(await logIn(`[default]\nrole_arn = A\n${rest}`)).toBe('A')
  expect(calls).toEqual(signers.map((signer) => `AssumeRole by ${signer}`))
})

it("assumes the role of a profile without credentials by the instance's role", async () => {
  const { calls, logIn } = await machine()
  expect(await logIn('[default]\nrole_arn = A')).toBe('A')
  expect(calls.at(-1)).toBe('AssumeRole by HOST')
})

it.each([
  [{ AWS_DEFAULT_PROFILE: 'p' }, 'P'],
  [{ AWS_DEFAULT_PROFILE: 'p', AWS_PROFILE: 'default' }, 'DEFAULT'],
  [{ AWS_DEFAULT_PROFILE: 'missing' }, 'HOST'],
  [{ AWS_ACCESS_KEY: 'ENV', AWS_SECRET_KEY: 's' }, 'ENV'],
])('takes the older variables %j, as Prometheus does', async (variables, key) => {
  const { logIn } = await machine(variables)
  expect(await logIn(`[default]\n${keys('DEFAULT')}\n[profile p]\n${keys('P')}`)).toBe(key)
})

it('prefers the keys of a profile to its web identity, as the SDK for Go does', async () => {
  const { home, calls, logIn } = await machine()
  writeFileSync(join(home, 'token'), 'token')
  expect(await logIn(`[default]\nrole_arn = A\nweb_identity_token_file = ${home}/token\n${keys('OWN')}`)).toBe('A')
  expect(calls).toEqual(['AssumeRole by OWN'])
})

it('reads the file again for each login, in the forms that editors save', async () => {
  const { logIn } = await machine()
  expect(await logIn(Buffer.from(`\ufeff[default]\r\n${keys('UTF16')}`, 'utf16le'))).toBe('UTF16')
  expect(await logIn(`\ufeff[ default ] # mine\r${keys('MARKED')}`)).toBe('MARKED')
  expect(await logIn(`[default]\n${keys('capitals').toUpperCase()}`)).toBe('CAPITALS')
})

it.each(['my profile', 'prüfung', 'a=b,c'])('finds the profile %s', async (name) => {
  const { logIn } = await machine({ AWS_PROFILE: name })
  expect(await logIn(`[profile ${name}]\n${keys('KEYS')}`)).toBe('KEYS')
  expect(await logIn(`[profile ${name}]\ncredential_process = ${keyProgram('PROGRAM')}`)).toBe('PROGRAM')
})

it("merges both sections of the default profile, instead of using the instance's role", async () => {
  const { logIn } = await machine()
  expect(await logIn(`[default]\n${keys('KEYS')}\n[profile default]\nregion = r`)).toBe('KEYS')
})

it('prefers keys in the environment to AWS_PROFILE, as Prometheus does', async () => {
  const { logIn } = await machine({ AWS_PROFILE: 'p', AWS_ACCESS_KEY_ID: 'ENV', AWS_SECRET_ACCESS_KEY: 's' })
  expect(await logIn(`[profile p]\n${keys('PROFILE')}`)).toBe('ENV')
})

it.each([
  ['[profile other]\nregion = r', 'failed to get shared config profile, p'],
  ['[profile p]\ncredential_process = echo locked >&2 && false hunter2', 'credential_process failed with 1: locked'],
  ['[profile p]\ncredential_process = echo hunter2', 'credential_process returned invalid JSON'],
  ['[profile p]\nrole_arn = A\nsource_profile = q\n[profile q]\nrole_arn = B\nsource_profile = p', 'cycle'],
  ['[profile p]\nsso_start_url = u\nsso_region = r\nsso_account_id = 1\nsso_role_name = n', 'aws sso login'],
  [Buffer.from(`[profile p]\n${keys('hunter2\xff')}`, 'latin1'), 'invalid UTF-8'],
])("a broken profile gives its cause without secrets, and not the instance's role: %#", async (config, cause) => {
  const { calls, logIn } = await machine({ AWS_PROFILE: 'p' })
  const message = await logIn(config)
  expect(message).toContain(cause)
  expect(message).not.toContain('hunter2')
  expect(calls).toEqual([])
})
