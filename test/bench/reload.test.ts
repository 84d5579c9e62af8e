// Reloads of many jobs, as the Prometheus Operator writes them, and of many rules, beside the Prometheus in
// BENCH_PEERS. Each row has the CPU time, and how long Promhive's main thread was held at most, in its own CPU time, so
// that other load does not count. Only with BENCH=1. JOBS: comma-separated numbers of jobs (200,600). RULES: the number
// of rules (5000).
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { holdWatchOption, longestHoldMs } from '../support/bench/longest-hold.ts'
import { manyJobs } from '../support/bench/many-jobs.ts'
import { until } from '../support/processes.ts'
import { cpuOf } from '../support/usage.ts'

const { BENCH, JOBS = '200,600', RULES = '5000' } = process.env
/** Discovery passes on its targets after five seconds. */
const settleMs = 7_000
const holdMsMax = 100

async function start(compared, flags = []) {
  const own = compared.name === 'promhive' ? ['--web.enable-config-api'] : []
  const options = {
    flags: ['--web.enable-lifecycle', ...own, ...flags],
    env: { NODE_OPTIONS: holdWatchOption },
  }
  const server = await startCompared(compared, {}, options)
  onTestFinished(() => server.stop())
  const write = (files) =>
    Object.entries(files).forEach(([name, text]) => writeFileSync(join(dirname(server.configFile), name), text))
  const data = async (route) => JSON.parse(String((await server.send(route)).body)).data
  const reload = async (files) => {
    write(files)
    expect((await server.send('/-/reload', new Uint8Array())).status).toBe(200)
  }
  const ruleCount = async () => (await data('/api/v1/rules')).groups.flatMap(({ rules }) => rules).length
  return { ...server, name: compared.name, write, data, reload, ruleCount }
}

/** Applies each change to all servers, of which Promhive is the last. */
async function compare(servers, changes) {
  const table = {}
  for (const [title, { change, check }] of Object.entries(changes)) {
    await longestHoldMs(servers.at(-1))
    const before = servers.map(({ pid }) => cpuOf(pid))
    await Promise.all(servers.map(change))
    await sleep(settleMs)
    const used = servers.map(({ pid }, i) => cpuOf(pid) - before[i])
    const cpu = used.map((seconds, i) => [
      `${servers[i].name}, CPU s`,
      `${seconds.toFixed(2)} (${(seconds / used[0]).toFixed(1)})`,
    ])
    table[title] = { ...Object.fromEntries(cpu), 'longest hold, ms': await longestHoldMs(servers.at(-1)) }
    await Promise.all(servers.map(check))
  }
  console.table(table)
  expect(Object.entries(table).filter(([, row]) => row['longest hold, ms'] > holdMsMax)).toEqual([])
}

const startAll = () => Promise.all(comparedServers.toReversed().map((compared) => start(compared)))

it.runIf(BENCH === '1').each(JOBS.split(',').map(Number))('reloads of %d jobs', { timeout: 300_000 }, async (jobs) => {
  const reload = (count, more = '') => ({
    change: (server) => server.reload({ 'prometheus.yml': manyJobs(count) + more }),
    check: async ({ data }) => expect((await data('/api/v1/scrape_pools')).scrapePools).toHaveLength(count),
  })
  await compare(await startAll(), {
    'all are new': reload(jobs),
    'one is added': reload(jobs + 1),
    'one is removed': reload(jobs),
    'all are changed': reload(jobs, 'global: { scrape_timeout: 5s }'),
  })
})

const rules = Number(RULES)
const ruleOf = (n, limit) =>
  `- alert: A${n}\n  expr: up{job="j${n}"} < ${limit}\n  for: 5m\n  annotations: {summary: "{{ $labels.instance }} is down"}\n`
/** With this interval, evaluations hardly add to the CPU time. */
const groupOf = (g, size, limit) =>
  `name: g${g}\ninterval: 10d\nrules:\n${Array.from({ length: size }, (_, i) => ruleOf(g * size + i, limit)).join('')}`
const fileOf = (groups) =>
  `groups:\n${groups.map((group) => `- ${group.trimEnd().replaceAll('\n', '\n  ')}\n`).join('')}`
const groupsOf = (count, limit) => Array.from({ length: count }, (_, g) => groupOf(g, rules / count, limit))
const hasRules = (count) => async (server) => expect(await server.ruleCount()).toBe(count)

it.runIf(BENCH === '1')(`reloads of ${rules} rules`, { timeout: 300_000 }, async () => {
  const reload = (pattern, files) => ({
    change: (server) => server.reload({ ...files, 'prometheus.yml': `rule_files: ['${pattern}']` }),
    check: hasRules(rules),
  })
  await compare(await startAll(), {
    'one group, new': reload('r.yml', { 'r.yml': fileOf(groupsOf(1, 1)) }),
    'one group, changed': reload('r.yml', { 'r.yml': fileOf(groupsOf(1, 2)) }),
    '500 groups in one file': reload('r.yml', { 'r.yml': fileOf(groupsOf(500, 3)) }),
    '500 files': reload(
      '*.rules',
      Object.fromEntries(groupsOf(500, 4).map((group, g) => [`${g}.rules`, fileOf([group])])),
    ),
    unchanged: reload('*.rules', {}),
  })
})

it.runIf(BENCH === '1')(`saves and automatic reloads of ${rules} rules`, { timeout: 300_000 }, async () => {
  const post = (route, text, count) => ({
    change: async ({ send }) => expect((await send(route, Buffer.from(text))).status).toBeLessThan(300),
    check: hasRules(count),
  })
  const automatic = async ({ write, log }) => {
    write({ 'r.yml': fileOf(groupsOf(1, 1)), 'prometheus.yml': `rule_files: [r.yml]\n${manyJobs(600)}` })
    await until('the files are reloaded', async () => log().includes('Completed loading'), 120_000)
  }
  await compare([await start(comparedServers[0], ['--config.auto-reload', '--config.auto-reload-interval=1s'])], {
    'a group is saved': post('/config/v1/rules/n', groupOf(0, rules, 1), rules),
    'it is saved again': post('/config/v1/rules/n', groupOf(0, rules, 2), rules),
    'a rule is added to it': post('/api/promhive/saved_rules/n', groupOf(0, 0, 0) + ruleOf(rules, 1), rules + 1),
    'as many more and 600 jobs, automatically': { change: automatic, check: hasRules(2 * rules + 1) },
  })
})
