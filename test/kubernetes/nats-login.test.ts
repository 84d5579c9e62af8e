// "The login of NATS" in docs/kubernetes.md. Each test continues from the one before.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { mergeValues } from '../../src/config/chart/helm-values.ts'
import { small } from '../support/kubernetes/helm.ts'
import { Installation, patiently, previousImage, skipped, stepMs } from '../support/kubernetes/installation.ts'
import {
  deployWithWorkload,
  expectNoFalseAlerts,
  expectNothingLost,
  workloadValues,
} from '../support/kubernetes/workload-checks.ts'
import { admitsAnonymous } from '../support/nats/anonymous.js'
import { releases } from '../support/releases.ts'

const pods = ['promhive-0', 'promhive-1', 'promhive-2']
const natsPods = ['promhive-nats-0', 'promhive-nats-1', 'promhive-nats-2']
const natsPorts = natsPods.flatMap((pod) => [4222, 6222].map((port) => `${pod}.promhive-nats:${port}`))
const hive = { ...small, hive: { enabled: true }, server: { replicaCount: 3 } }
const warning = 'NATS admits clients without a login'

/** The ports of NATS that admit the Alertmanager's pod, which has no password. */
async function openPorts(installation) {
  const results = `Promise.all(${JSON.stringify(natsPorts)}.map(${admitsAnonymous}))`
  const program = `${results}.then((all) => console.log(JSON.stringify(all)))`
  const command = 'exec --stdin promhive-alertmanager-0 -- node --eval=eval(JSON.parse(fs.readFileSync(0)))'
  const areOpen = JSON.parse(await installation.kubectl(command, program))
  return natsPorts.filter((_, i) => areOpen[i])
}

async function expectLogin(installation, { isRequired }) {
  await expect.poll(() => openPorts(installation), patiently).toEqual(isRequired ? [] : natsPorts)
  for (const pod of pods) {
    const status = () => installation.kubectl(`exec ${pod} -- promhive cluster status`)
    await expect.poll(async () => (await status()).includes(warning), patiently).toBe(!isRequired)
  }
}

const generatedPassword = async (installation) =>
  atob((await installation.object('secret/promhive-nats-login')).data.password)

describe.skipIf(skipped || !previousImage)(`a hive without a login ${skipped}`, { timeout: stepMs }, () => {
  const installation = new Installation()
  const values = mergeValues(workloadValues, { ...hive, defaultRules: { create: true } })

  /** Queries may warn while a node moves to another NATS server, but must not silently lack samples. */
  async function step(change) {
    const output = await change()
    await expectNothingLost(installation, pods)
    return output
  }

  const open = mergeValues(values, { hive: { nats: { login: { mode: 'disabled' } } } })
  beforeAll(() => deployWithWorkload(installation, () => installation.deployEarlier(releases.at(-1), open)), stepMs)
  afterAll(() => installation.remove(), stepMs)

  it('is upgraded and locked in two steps', async () => {
    await expect(installation.deploy(values)).rejects.toThrow('mode=optional')
    expect(await step(() => installation.upgrade('hive.nats.login.mode=optional'))).toContain(`WARNING: ${warning}`)
    await expectLogin(installation, { isRequired: false })

    expect(await step(() => installation.upgrade('hive.nats.login.mode=required'))).not.toContain(warning)
    await expectLogin(installation, { isRequired: true })
  })

  it('gets another password in three steps, and stays locked', { timeout: 2 * stepMs }, async () => {
    const stringData = { password: '1e3/+$(a) "b"@%\n' }
    await installation.kubectl('create -f -', {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'new' },
      stringData,
    })
    await expect(installation.upgrade('hive.nats.login.existingSecret=new')).rejects.toThrow('Replace the password')

    const old = { user: 'promhive', existingSecret: 'promhive-nats-login' }
    const next = { user: 'promhive-2', existingSecret: 'new' }
    for (const login of [{ second: next }, { ...next, second: old }, next]) {
      await step(() => installation.deploy(mergeValues(values, { hive: { nats: { login } } })))
      await expectLogin(installation, { isRequired: true })
    }
  })

  it('has no false alerts afterwards', () => expectNoFalseAlerts(installation))
})

describe.skipIf(skipped)(`a new hive ${skipped}`, { timeout: stepMs }, () => {
  const installation = new Installation()

  beforeAll(() => installation.deploy(hive), stepMs)
  afterAll(() => installation.remove(), stepMs)

  it('refuses anonymous clients and routes', () => expectLogin(installation, { isRequired: true }))

  it('has its password only in the Secret', async () => {
    const password = await generatedPassword(installation)
    const texts = await Promise.all([
      installation.kubectl('get configmaps,pods,statefulsets --output=json'),
      installation.helm(['get', 'notes', 'promhive']),
      ...[...pods, ...natsPods].map((pod) => installation.kubectl(`logs ${pod}`)),
      ...['/varz', '/routez', '/connz?auth=true'].map((path) => installation.get('pods/promhive-nats-0:8222', path)),
    ])
    expect(password).toHaveLength(40)
    expect(JSON.stringify(texts)).not.toContain(password)
  })

  it('keeps its password, its login and its samples over an upgrade and a reinstallation', async () => {
    const password = await generatedPassword(installation)
    await expect.poll(() => installation.query('up'), patiently).not.toEqual([])
    const earlierSamples = `count(up @ ${Date.now() / 1000})`

    await installation.deploy(hive)
    expect(await generatedPassword(installation)).toBe(password)
    await expectLogin(installation, { isRequired: true })

    await installation.helm(['uninstall', 'promhive', '--wait', '--cascade=foreground'])
    await installation.deploy(hive)
    expect(await generatedPassword(installation)).toBe(password)
    await expectLogin(installation, { isRequired: true })
    await expect.poll(() => installation.query(earlierSamples), patiently).toHaveLength(1)
  })

  it('is repaired after its Secret has been deleted', async () => {
    await installation.kubectl('delete secret promhive-nats-login')
    await expect(installation.deploy(hive)).rejects.toThrow('Replace the password')

    const password = await installation.kubectl('exec promhive-0 -- cat /etc/nats-login/password')
    const secret = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'promhive-nats-login' },
      stringData: { password },
    }
    await installation.kubectl('create -f -', secret)
    await installation.upgrade('hive.nats.login.existingSecret=promhive-nats-login')
    await expectLogin(installation, { isRequired: true })
    await expect.poll(() => installation.query('up'), patiently).not.toEqual([])
  })
})
