// Lets the real programs of releases write their archives: node test/compatibility/stored-data/record.ts COMMIT…
//
// An archive has `backup/`, and `data/` of a server that was stopped, started again and killed. So that directory has
// blocks, head snapshots, and samples that are only in the log.
import { execFileSync } from 'node:child_process'
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { freePort, temporaryDirectory, until } from '../../support/processes.ts'
import { requiredLauncherOf } from '../../support/releases.ts'
import { compressed, encodeV1 } from '../../support/remote-write.ts'
import * as content from './content.ts'

const { request, steps, stepsInBackup, timeOf } = content
const waitMs = 180_000

async function writeSamples(server, from, to) {
  for (let first = from; first < to; first += 10) {
    const some = content.range(first, first + 10)
    const floats = content.floatIds.map((id) => ({
      labels: Object.entries({ __name__: 'orders', id: `${id}` }),
      samples: some
        .filter((step) => content.isPresent(id, step))
        .map((step) => [content.valueOf(id, step), timeOf(step)]),
    }))
    const histograms = some.map((step) => {
      const [low, high] = content.bucketsOf(step)
      const buckets = { positiveSpans: [[0, 2]], positiveDeltas: [low, high - low] }
      return { countInt: low + high, sum: step, ...buckets, timeMs: timeOf(step) }
    })
    const series = [
      ...floats.filter(({ samples }) => samples.length > 0),
      { labels: [['__name__', 'latency']], histograms },
    ]
    await request('admin', `${server.url}/api/v1/write`, {
      method: 'POST',
      headers: { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' },
      body: compressed(encodeV1(series)),
    })
  }
}

async function saveDocuments({ url }, commit) {
  for (const token of content.tokensOf(commit)) {
    const { dashboardPath, dashboard, rules, routes } = content.documentsOf(token)
    await request(token, url + dashboardPath, { method: 'PUT', headers: { 'If-None-Match': '*' }, body: dashboard })
    if (!content.hasSelfService(commit)) continue
    await request(token, `${url}/config/v1/rules/team`, { method: 'POST', body: rules })
    await request(token, `${url}/mimir/api/v1/alerts`, { method: 'POST', body: routes })
  }
}

async function backUp(server, home, commit) {
  const backup = join(home.path, 'backup')
  if (content.hasBackupCommand(commit))
    return execFileSync(process.execPath, [home.launcher, 'cluster', 'backup', backup, `--url=${server.url}`])
  const { name } = await server.api('admin/tsdb/snapshot', {}, { method: 'POST' })
  renameSync(join(home.dataDirectory, 'snapshots', name), backup)
}

async function record(commit, launcher) {
  const home = content.homeOf(launcher)
  const alertmanager = `127.0.0.1:${await freePort()}`
  const flags = content.hasSilences(commit) ? content.alertmanagerFlags(home, alertmanager) : []
  if (content.hasDashboards(commit)) flags.push('--web.enable-dashboard-editing')
  let server = await home.start(...flags, ...(content.hasSelfService(commit) ? content.selfServiceFlags(home) : []))
  try {
    await writeSamples(server, 0, stepsInBackup)
    await saveDocuments(server, commit)
    if (content.hasSilences(commit))
      await request('admin', `http://${alertmanager}/api/v2/silences`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ ...content.silence, createdBy: 'ann', startsAt: new Date().toISOString() }),
      })
    const hasBlocks = async () =>
      /^prometheus_tsdb_blocks_loaded [1-9]/m.test(await request('admin', `${server.url}/metrics`))
    await until('blocks are cut', hasBlocks, waitMs, 500)
    await server.process.stop('SIGTERM', waitMs)

    server = await home.start(...flags)
    await backUp(server, home, commit)
    await writeSamples(server, stepsInBackup, steps)
  } finally {
    await server.process.stop('SIGKILL')
  }
  const anonymous = ['--owner=0', '--group=0', '--numeric-owner']
  execFileSync('tar', ['-czf', content.archiveOf(commit), ...anonymous, '-C', home.path, 'data', 'backup'])
  home.remove()
}

const { path, remove } = temporaryDirectory()
try {
  for (const commit of process.argv.slice(2)) await record(commit, requiredLauncherOf(commit, path))
} finally {
  remove()
}
