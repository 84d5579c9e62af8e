// Maintenance and the long retention of availability on real servers: the commands of an older installation, a
// backup and its restore, and tenants on a hive.
import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { bearer, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { isLong } from '../support/long-tests.ts'
import { natsMissing } from '../support/nats/server.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'
import { timesInBlocks } from '../support/storage/retention-rules.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const minuteMs = 60_000
const dayMs = 86_400_000
const todayMs = Math.floor(Date.now() / dayMs) * dayMs
const dateOf = (days: number) => new Date(todayMs - days * dayMs).toISOString().slice(0, 10)
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 60_000, interval: 200 })

/** An hour of samples on a past day, with an outage from 00:10 to 00:20, and a block that reaches the present. */
function writeHistory(directory: string, targets: readonly object[], ages: readonly number[]) {
  const writeFrom = (minTime, maxTime = minTime + 60 * minuteMs) => {
    const samples = Array.from({ length: 60 }, (_, i) => [minTime + i * minuteMs, i >= 10 && i < 20 ? 0 : 1])
    const rows = targets.flatMap((labels) =>
      ['up', 'node_load1'].map((name) => ({ labels: { __name__: name, job: 'node', ...labels }, samples })),
    )
    writeBlock(nodeDisk(), directory, rows, { minTime, maxTime })
  }
  for (const days of ages) writeFrom(todayMs - days * dayMs)
  writeFrom(todayMs - 3 * dayMs, Date.now() - 240 * minuteMs)
}

const run = (cwd: string, ...args: string[]) =>
  new Promise<string>((resolve) =>
    execFile(node, [program, ...args], { cwd, env: { ...process.env, TZ: 'UTC' } }, (error, stdout, stderr) =>
      resolve(`${error?.code ?? 0}: ${stdout}${stderr}`),
    ).stdin!.end(),
  )

it('keeps a year of availability with its maintenance, also after a restore', { timeout: 240_000 }, async () => {
  const root = temporaryDirectory()
  onTestFinished(() => root.remove())
  const [home, restored] = [`${root.path}/home`, `${root.path}/restored`]
  for (const directory of [home, restored]) mkdirSync(directory)
  const address = `127.0.0.1:${await freePort()}`
  const addresses = [
    `--web.listen-address=${address}`,
    `--alertmanager.web.listen-address=127.0.0.1:${await freePort()}`,
  ]
  expect(await run(home, 'init', '--no-notifications', `--ports=${await freePort()}`, ...addresses)).toMatch(/^0: /)
  // An earlier release has not written this flag
  const flags = readFileSync(`${home}/promhive.flags`, 'utf8')
  expect(flags).toContain('--storage.keep-availability\n')
  writeFileSync(`${home}/promhive.flags`, flags.replace('--storage.keep-availability\n', '--storage.workers=1\n'))

  const start = async (directory: string) => {
    const command = [node, program, 'start', '--storage.tsdb.block-reload-interval=1s']
    const server = new Process('sh', ['-c', 'cd "$0" && exec "$@"', directory, ...command])
    onTestFinished(() => server.stop('SIGKILL'))
    await until('it is ready', async () => (await fetch(`http://${address}/-/ready`)).ok, 90_000, 200)
    return server
  }
  const get = async (path: string) => (await (await fetch(`http://${address}/api/promhive/${path}`)).json()).data
  const reportOf = (days: number) => get(`availability?target=db:9100&since=${dateOf(days)}&until=${dateOf(days)}`)
  const daysInBlocks = (directory: string, name: string) => {
    const times = timesInBlocks(nodeDisk(), `${directory}/data`).get(
      `{__name__="${name}", instance="db:9100", job="node"}`,
    )
    return [...new Set(times.map((time) => Math.ceil((todayMs - time) / dayMs)))].sort((a, b) => a - b)
  }

  let server = await start(home)
  expect((await get('availability')).historyCommand).toBe('promhive keep-availability')
  const answers = [await run(home, 'keep-availability'), await run(home, 'keep-availability')]
  expect(answers).toEqual(answers.map(() => expect.stringMatching(/^0: .* kept for 400d|1y35d/)))
  expect((await get('availability')).historyCommand).toBeNull()

  await server.stop('SIGKILL')
  writeHistory(`${home}/data`, [{ instance: 'db:9100' }], [420, 390, 100, 10])
  server = await start(home)
  await eventually(() => daysInBlocks(home, 'node_load1')).toEqual([3, 10])
  // In a new installation, all that follows happens on dense blocks
  await until(
    'the old blocks are dense',
    async () => {
      const { denseBlocks, pendingBlocks } = (await get('storage')).conversion
      return denseBlocks > 0 && pendingBlocks === 0
    },
    60_000,
  )
  expect(daysInBlocks(home, 'up')).toEqual([3, 10, 100, 390])

  const times = [`--since=${dateOf(390)} 00:05`, `--until=${dateOf(390)} 00:16`, '--author=ann']
  const mark = (target: string) => run(home, 'maintenance', 'mark', target, ...times, '--reason=new disk')
  expect(await mark('db:910')).toMatch(/^1: .*no target is called "db:910"/)
  const marked = await mark('db:9100')
  expect(marked).toContain(`0: Marked {instance="db:9100",job="node"} from ${dateOf(390)} 00:05:00 UTC`)
  expect(await mark('db:9100')).toBe(marked)
  const silence = ['amtool', 'silence', 'add', 'instance=db:9100', '--comment=secret', '--public=Faster disks']
  expect(await run(home, ...silence)).toMatch(/^0: /)

  expect(await run(home, 'backup', `${root.path}/backup`)).toMatch(/^0: /)
  await server.stop('SIGKILL')
  expect(await run(restored, 'restore', `${root.path}/backup`)).toMatch(/^0: /)
  await start(restored)
  expect((await reportOf(390)).targets[0].total).toMatchObject({ downMs: 4 * minuteMs, maintenanceMs: 6 * minuteMs })
  expect(await run(restored, 'maintenance', 'list', `--since=${dateOf(399)}`)).toMatch(
    /ann +new disk *\n.*secret \(public: Faster disks\)/,
  )

  const id = marked.trim().split(' ').at(-1)!
  expect(await run(restored, 'maintenance', 'unmark', id, '--reason=it was a crash')).toMatch(/^0: Unmarked/)
  expect((await reportOf(390)).targets[0].total).toMatchObject({ downMs: 10 * minuteMs, maintenanceMs: 0 })

  expect(await run(restored, 'keep-availability', '--off')).toMatch(/^1: .*add --yes/)
  expect(daysInBlocks(restored, 'up')).toEqual([3, 10, 100, 390])
  expect(await run(restored, 'keep-availability', '--off', '--yes')).toMatch(/^0: .* kept for 15d/)
  await eventually(() => daysInBlocks(restored, 'up')).toEqual([3, 10])
})

it('still asks remote_read for the time beyond the retention', { timeout: 120_000 }, async () => {
  let requests = 0
  const remote = createServer((_request, response) => void response.writeHead(500).end(String(++requests)))
  const port = await freePort()
  remote.listen(port, '127.0.0.1')
  const config = `remote_read: [{ url: 'http://127.0.0.1:${port}' }]`
  const home = new ServerHome({ config, flags: ['--storage.keep-availability', '--storage.workers=1'] })
  writeHistory(home.dataDirectory, [{ instance: 'db:9100' }], [100])
  const server = await home.start()
  onTestFinished(async () => {
    await server.stop('SIGKILL')
    remote.close()
    home.remove()
  })

  await server.query('node_load1', todayMs - 10 * dayMs)
  expect(requests).toBe(0)
  await server.query('node_load1', todayMs - 50 * dayMs)
  expect(requests).toBeGreaterThan(0)
})

const nodes = isLong && natsMissing === '' ? 2 : 1

it(`lets tenants see and mark only their own, on ${nodes} nodes`, { timeout: 240_000 }, async () => {
  const teams = ['shop', 'bank']
  const guarded = await startGuarded({
    nodes,
    flags: ['--web.enable-admin-api', '--web.enable-silences'],
    access: {
      scope_label: 'team',
      tokens: teams.map(tokenLine),
      grants: teams.map((team) => ({ tokens: [team], may: ['read', 'silence'], scope: [team] })),
    },
    prepare: (home) =>
      writeHistory(
        home.dataDirectory,
        teams.map((team) => ({ instance: team, team })),
        [],
      ),
  })
  onTestFinished(() => guarded.stop())
  const last = nodes - 1
  const send = async (caller: string, url: string, body?: object) => {
    const headers = { ...bearer(caller), 'Content-Type': 'application/json' }
    const response = await fetch(url, { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) })
    return { ...(await response.json()), status: response.status }
  }
  const api = (caller: string, path: string, body?: object, index = 0) =>
    send(caller, `${guarded.nodes[index].server}/api/promhive/${path}`, body)
  const listed = async (caller: string) =>
    (await api(caller, 'maintenance', undefined, last)).data.windows.map((one) => `${one.matchers} by ${one.author}`)
  const times = { startMs: todayMs - 3 * dayMs, endMs: todayMs }
  const mark = (caller: string, labels: object, more = {}) =>
    api(caller, 'maintenance', { labels, ...times, author: 'other', reason: 'why', ...more })

  await eventually(async () => (await mark('shop', { instance: 'shop' })).status).toBe(200)
  const refusals = [
    await mark('shop', { instance: 'bank' }),
    await mark('shop', { team: 'bank' }),
    await mark('shop', {}),
    await mark('shop', { instance: 'shop' }, { reason: ' ' }),
    await mark('shop', { instance: 'shop' }, { endMs: todayMs / 1000 }),
    await mark('shop', { instance: 'shop' }, { public: 'x' }),
  ]
  expect(refusals.map(({ status, error }) => `${status} ${error}`)).toEqual(
    ['no target', 'no target', 'labels: empty', 'reason: missing', 'must end after', 'public: unknown'].map((text) =>
      expect.stringMatching(`^400 .*${text}`),
    ),
  )

  const { silenceID } = await send('admin', `${guarded.nodes[0].alertmanager}/api/v2/silences`, {
    matchers: [{ name: 'team', value: 'shop|bank', isRegex: true }],
    startsAt: new Date().toISOString(),
    endsAt: new Date(Date.now() + dayMs).toISOString(),
    createdBy: '',
    comment: '',
    annotations: { promhive_maintenance: 'true' },
  })
  await eventually(() => listed('shop')).toEqual(['{instance="shop",team="shop"} by shop', '{team="shop"} by admin'])
  expect(await listed('bank')).toEqual(['{team="bank"} by admin'])

  const [{ id }] = (await api('shop', 'maintenance')).data.windows
  const unmark = async (caller, windowId) =>
    (await api(caller, `maintenance/${windowId}/unmark`, { reason: 'x' })).status
  expect([await unmark('bank', id), await unmark('bank', silenceID), await unmark('shop', id)]).toEqual([404, 403, 200])

  const keep = async (caller: string) => (await api(caller, 'availability/retention?keep=true', {})).status
  expect([await keep('shop'), await keep('admin')]).toEqual([403, 200])
  await guarded.restart(last)
  const kept = async () => (await api('admin', 'availability/retention', undefined, last)).data
  await eventually(kept).toEqual({ isOn: true, timeMs: 400 * dayMs, limits: [] })
  expect((await api('shop', 'maintenance', undefined, last)).data.windows[0].unmarked).toMatchObject({ author: 'shop' })
})
