// A hive grows, cuts blocks and loses nodes under remote write, rules and queries. Prints the cost of each step, and
// fails for a lost sample, a response that lacks a write without saying so, a failed rule or query, a write that times
// out, a log that is reported as lost, or HiveNodeDown for a running node. Needs Linux and nats-server. README.md lists
// the steps, and explains the figures.
//
//   SERIES    number of series (300,000)                   STEPS        replaces the plan
//   INTERVAL  seconds between the samples of a series (15) ROUTING      spread or sticky (spread)
//   SHARDS    shards of the new hive (4)                   REPLICAS     replicas of each shard (2)
//   MEMORY    GOMEMLIMIT of each node (2560MiB)            LAUNCHER     the program of another built checkout
//   BLOCK     seconds in a block (8 intervals if the plan has a cut, otherwise two hours)
import { expect, it, onTestFinished } from 'vitest'
import { LogChecks } from '../support/growth/log-checks.ts'
import { longestTaskMs, Meter } from '../support/growth/meter.ts'
import { Nodes } from '../support/growth/nodes.ts'
import { Observations } from '../support/growth/observations.ts'
import { parsePlan, parseRouting } from '../support/growth/plan.ts'
import { Readers } from '../support/growth/readers.ts'
import { counted, heading, printStep } from '../support/growth/report.ts'
import { ruleFile } from '../support/growth/rules.ts'
import { Senders } from '../support/growth/senders.ts'
import { launcher } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'

const { SERIES = 300_000, INTERVAL = 15, ROUTING = 'spread', SHARDS = 4, REPLICAS = 2 } = process.env
const { MEMORY = '2560MiB', BLOCK, STEPS } = process.env

const plan = parsePlan(
  STEPS ??
    `nodes 3; load ${SERIES}; rounds 2; nodes 6; reshard 16; rounds 2; cut;
     kill 2; rounds 2; start 2; stop 3; start 3; drain 6; rounds 1`,
)
const intervalMs = Number(INTERVAL) * 1000
// Samples that are older than half a block are refused, so shorter blocks would leave senders no time to retry
const defaultBlockMs = plan.some(({ name }) => name === 'cut') ? 8 * intervalMs : 7_200_000
const blockMs = BLOCK === undefined ? defaultBlockMs : Number(BLOCK) * 1000
const waitMs = 600_000

const server = {
  launcher,
  config: `global: { evaluation_interval: ${intervalMs}ms }\nrule_files: [rules.yml]\n`,
  files: { 'rules.yml': ruleFile(intervalMs) },
  flags: [
    '--web.enable-remote-write-receiver',
    '--web.enable-admin-api',
    '--cluster.self-monitoring',
    `--storage.tsdb.min-block-duration=${blockMs}ms`,
  ],
  wrap: () => ['env', `GOMEMLIMIT=${MEMORY}`],
}
const founderFlags = [`--cluster.shards=${SHARDS}`, `--cluster.replicas=${REPLICAS}`]

/** Vitest would put a heading before each row of `console.log`. */
const print = (text: string) => process.stdout.write(`${text}\n`)

// Each wait has a deadline, and the length of the plan is the caller's choice
it.skipIf(natsMissing !== '')(`a hive grows and loses nodes under load ${natsMissing}`, { timeout: 0 }, async () => {
  let observed = new Observations()
  const observe = () => observed
  const nodes = new Nodes({ server, founderFlags, waitMs }, observe)
  const senders = new Senders(nodes, intervalMs, parseRouting(ROUTING), observe)
  const readers = new Readers(nodes, senders, intervalMs, observe)
  const meter = new Meter(nodes)
  const logChecks = new LogChecks()
  onTestFinished(async ({ task }) => {
    senders.close()
    meter.close()
    await Promise.all([readers.stop(), nodes.close()])
    if (task.result?.state === 'fail') print(`The logs of the nodes are in ${nodes.saveLogs()}`)
  })

  const problems: string[] = []
  const measure = async (step: string, run: () => Promise<void>) => {
    try {
      await run()
    } finally {
      const taskMs = await longestTaskMs(nodes)
      logChecks.check(nodes.all, observed)
      print(printStep(step, meter.take(), observed, taskMs))
      problems.push(...counted(observed.problems).map((text) => `${step}: ${text}`))
      observed = new Observations()
    }
  }

  print(heading)
  for (const { text, run } of plan)
    await measure(text, () => run({ nodes, senders, observe, intervalMs, blockMs, waitMs }))
  await measure('backlog', async () => {
    senders.endRounds()
    await until('the senders have sent all samples', () => senders.isIdle, waitMs)
    await readers.stop()
  })
  await measure('verify', () => readers.verify())

  const acknowledged = senders.ledger.reduce((sum, { count }) => sum + count, 0)
  print(`${acknowledged} samples of ${senders.series} series were acknowledged, and compared with the hive's`)
  expect(problems).toEqual([])
  expect(acknowledged).toBeGreaterThanOrEqual(senders.series)
})
