// Promhive with its embedded Alertmanager must open and resolve the same incidents as a real Prometheus with a real
// Alertmanager. `npm run test:twin` draws seeds, each with all events in its own order. test/README.md lists the
// variables.
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, describe, it, type TestContext } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { natsMissing } from '../support/nats/server.ts'
import { temporaryDirectory } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'
import { program } from '../support/server.ts'
import { hiveEvents, serverEvents, upgrade, type Event } from './notifications/events.ts'
import { Installation } from './notifications/installation.ts'
import { Pager } from './notifications/pager.ts'
import { referenceMissing, startReference } from './notifications/reference.ts'
import { Twin } from './notifications/twin.ts'
import { resendSeconds, Workload } from './notifications/workload.ts'

type Plan = Readonly<{
  seed: number
  nodes: number
  upgrades: boolean
  events: readonly Event[]
  flags: readonly string[]
}>

const { env } = process
const isDrawn = env['TWIN'] === '1'
const current = env['TWIN_LAUNCHER'] ?? program
const directory = temporaryDirectory()
afterAll(directory.remove)
const released = isDrawn ? launcherOf(releases.at(-1)!, directory.path) : ''
/** The default. On a busy machine, the notification log can take longer than a few seconds to reach a peer. */
const peerTimeoutSeconds = 15
const commonFlags = [`--rules.alert.resend-delay=${resendSeconds}s`]

function shortPlan(seed: number, nodes: number): Plan {
  const events: Event[] =
    nodes === 1 ? ['no fault', 'reload', 'no fault', 'restart'] : ['NATS outage', 'restart of a node', 'crash']
  return {
    seed,
    nodes,
    upgrades: false,
    events,
    flags: ['--storage.workers=1'],
  }
}

function drawnPlan(seed: number, nodes: number): Plan {
  const rng = seededRng(seed).fork()
  const events = []
  for (const event of Object.keys(nodes === 1 ? serverEvents : hiveEvents))
    events.splice(rng.below(events.length + 1), 0, event)
  const flags = [
    `--storage.workers=${1 + rng.below(2)}`,
    // The long `for` and the long downtime lie on either side of these
    `--rules.alert.for-grace-period=${rng.chance(0.5) ? '10m' : '30s'}`,
    `--rules.alert.for-outage-tolerance=${rng.chance(0.5) ? '1h' : '20s'}`,
  ]
  return { seed, nodes, upgrades: seed % 2 === 0 && released !== '', events, flags }
}

async function run(
  { seed, nodes, upgrades, events, flags }: Plan,
  { onTestFinished, expect }: TestContext,
): Promise<void> {
  const [workload, pager] = await Promise.all([Workload.start(seededRng(seed)), Pager.start()])
  onTestFinished(() => Promise.all([workload.stop(), pager.stop()]))
  if (!upgrades) workload.beginOutages()
  const reference = await startReference(workload)
  const installation = new Installation(upgrades ? released : current, workload.files(pager.url), [
    ...commonFlags,
    ...flags,
  ])
  onTestFinished(() => Promise.all([installation.close(), reference.stop()]))
  const twin = new Twin(workload, reference, installation, pager)
  const steps: string[] = []
  const begin = (step: string): void => void steps.push(`${new Date().toISOString()} ${step}`)
  try {
    begin(`start ${flags.join(' ')}`)
    await installation.prepare(nodes)
    await installation.start(installation.nodes)
    if (upgrades) {
      begin('upgrade')
      await upgrade(twin, current)
    }
    await twin.compare()
    await twin.untilAllNodesEvaluate()
    // The last round repeats outages that have ended during the last event
    for (const event of [...events, 'no fault']) {
      begin(event)
      await hiveEvents[event](twin)
    }
    begin('end of the outages')
    workload.endOutages()
    await twin.compare()
    // A duplicate would come when the last peer has its turn
    if (isDrawn) await sleep(nodes * peerTimeoutSeconds * 1000)
    await twin.compare()
    await twin.compareRecords()
  } catch (thrown) {
    const path = join(mkdtempSync(join(tmpdir(), 'promhive-twin-')), 'notifications.log')
    writeFileSync(
      path,
      `${steps.join('\n')}\n---- reference\n${reference.pager.log}---- Promhive\n${pager.log}${installation.log}`,
    )
    throw new Error(`${steps.join('\n')}\nfailed, with the logs in ${path}`, { cause: thrown })
  }
  expect(pager.incidents.length).toBeGreaterThan(20)
  if (isDrawn) console.log(`seed ${seed}, ${nodes} nodes: ${pager.incidents.length} incidents\n${steps.join('\n')}`)
}

const first = Number(env['TWIN_SEED'] ?? Math.floor(Date.now() / 1000))
const seeds = isDrawn ? Array.from({ length: Number(env['TWIN_RUNS'] ?? 2) }, (_, i) => first + i) : [1]
const planOf = isDrawn ? drawnPlan : shortPlan

if (isDrawn && released === '')
  it.skip('the upgrade begins with the previous release: its commit is not in this checkout', () => {})

describe.skipIf(referenceMissing).each(seeds)(`seed %i ${referenceMissing}`, { timeout: 1_800_000 }, (seed) => {
  it.concurrent('one server pages like Prometheus and Alertmanager', (context) => run(planOf(seed, 1), context))
  it.skipIf(natsMissing).concurrent(`a hive pages like them ${natsMissing}`, (context) => run(planOf(seed, 3), context))
})
