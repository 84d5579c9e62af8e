// A saved receiver never gets the server's credentials, even if its configuration has escaped the checks at saving.
// The process really has each credential, because libraries do not use our ports. The same receiver in the
// configuration file shows that the credential was there to be found.
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Destinations } from '../../../src/alerting/alertmanager/receivers/destinations.ts'
import { parseAlertmanagerConfig } from '../../../src/config/alertmanager/alertmanager-config.ts'
import { Cancel } from '../../../src/core/base/cancel.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { utc } from '../../../src/core/base/time-zone.ts'
import { nodeClouds } from '../../../src/core/ports/node/clouds/clouds.ts'
import { nodeClock } from '../../../src/core/ports/node/clock.ts'
import { nodeDisk } from '../../../src/core/ports/node/disk.ts'
import { nodeHttp } from '../../../src/core/ports/node/http/http.ts'
import { receiverOpener } from '../../../src/server/alertmanager/receivers.ts'
import { notification } from '../../support/alertmanager/notification.ts'
import { fakeAws, keyProgram, ssoProfile } from '../../support/clouds/aws.ts'
import { memoryFiles } from '../../support/config-files.ts'
import { temporaryDirectory } from '../../support/processes.ts'

const keys = 'aws_access_key_id = SERVER\naws_secret_access_key = s'

/** Each source gives the key SERVER. It returns the variables and the content of ~/.aws/config that lead to it. */
const sources = {
  environment: () => ({ variables: { AWS_ACCESS_KEY_ID: 'SERVER', AWS_SECRET_ACCESS_KEY: 's' } }),
  'the default profile': () => ({ config: `[default]\n${keys}` }),
  'a named profile': () => ({ config: `[profile server]\n${keys}`, profile: 'server' }),
  credential_process: ({ home }) => ({
    config: `[default]\ncredential_process = touch ${home}/ran && ${keyProgram('SERVER')}`,
  }),
  credential_source: () => ({ config: '[default]\nrole_arn = SERVER\ncredential_source = Ec2InstanceMetadata' }),
  SSO: ({ home }) => ({ config: ssoProfile(home, 'SERVER') }),
  'a web identity': ({ home }) => ({
    variables: { AWS_ROLE_ARN: 'SERVER', AWS_WEB_IDENTITY_TOKEN_FILE: join(home, 'token') },
  }),
  'container metadata': ({ url }) => ({ variables: { AWS_CONTAINER_CREDENTIALS_FULL_URI: `${url}/container` } }),
  'instance metadata': () => ({}),
}

/** Sends a notification to SNS as a saved receiver or one of the file. Returns what the fake AWS has seen of it. */
async function serverWith(source) {
  const directory = temporaryDirectory()
  const home = directory.path
  const aws = await fakeAws({ hostKey: 'SERVER' })
  const { variables = {}, config = '', profile = '' } = source({ home, url: aws.url })
  writeFileSync(join(home, 'config'), config)
  writeFileSync(join(home, 'token'), 'token')
  const environment = { ...aws.environment, HOME: home, AWS_CONFIG_FILE: join(home, 'config'), ...variables }
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value)
  onTestFinished(() => {
    vi.unstubAllEnvs()
    directory.remove()
  })

  const open = receiverOpener({
    clock: nodeClock(),
    http: aws.asEveryHost(nodeHttp({ environment: {}, userAgent: 'test' })),
    files: nodeDisk(),
    clouds: nodeClouds(),
    environment,
    logger: silentLogger,
    templateFiles: memoryFiles({}),
    localZone: utc,
    externalUrl: 'http://am',
    // The fake also is the metadata service, so the list of destinations is not what protects it
    destinations: new Destinations([aws.url]),
  })
  const notify = async (sigv4, { isSaved }) => {
    const entry = { api_url: aws.url, topic_arn: 'a', sigv4: { region: 'eu-west-1', ...sigv4 } }
    const file = { route: { receiver: 'r' }, receivers: [{ name: 'r', sns_configs: [entry] }] }
    const { config: parsed } = parseAlertmanagerConfig(JSON.stringify(file), 'am.yml')
    const saved = isSaved ? { templateFiles: [], resolveTimeoutMs: null } : undefined
    const [receiver] = open({ ...parsed, saved }, new Set(['r'])).receivers.get('r')
    await receiver.send(notification(), new Cancel())
    return aws.calls.splice(0)
  }
  return { notify, profile, hasRunProgram: () => existsSync(join(home, 'ran')) }
}

it.each(Object.keys(sources))('a saved receiver does not reach the credentials in %s', async (name) => {
  const { notify, profile, hasRunProgram } = await serverWith(sources[name])

  expect(await notify({ profile }, { isSaved: true })).toEqual([])
  expect(await notify({ profile, role_arn: 'ROLE' }, { isSaved: true })).toEqual([])
  const ownKeys = { access_key: 'TENANT', secret_key: 's' }
  expect(await notify(ownKeys, { isSaved: true })).toEqual(['Publish by TENANT'])
  expect(await notify({ ...ownKeys, role_arn: 'ROLE' }, { isSaved: true })).toEqual([
    'AssumeRole by TENANT',
    'Publish by ROLE',
  ])
  expect(hasRunProgram()).toBe(false)

  expect(await notify({ profile }, { isSaved: false })).toContain('Publish by SERVER')
})
