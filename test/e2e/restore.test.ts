// `promhive backup` and `promhive restore` of a directory of `promhive init`, up to the page of the restored server.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const dayMs = 86_400_000
const waitMs = 90_000
const oldSamples = 'sum(count_over_time(sales[90d]))'

async function listening(handler: RequestListener): Promise<string> {
  const server = createServer(handler)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

const promhive = (cwd: string, commandLine: string): Promise<string> =>
  new Promise((resolve) => {
    execFile(node, [program, ...commandLine.split(' ')], { cwd }, (error, stdout, stderr) =>
      resolve(`${error?.code ?? 0}: ${stdout}${stderr}`),
    ).stdin!.end()
  })

/** The mode and the time of the last change, by path. */
function statesBelow(directory: string): Map<string, { mode: number; ctimeMs: number }> {
  const names = ['', ...fs.readdirSync(directory, { recursive: true, encoding: 'utf8' })]
  const states = names.map((name) => [name, fs.lstatSync(join(directory, name))] as const)
  return new Map(states.map(([name, { mode, ctimeMs }]) => [name, { mode, ctimeMs }]))
}

it('a restored installation has its users, silences and old samples, and pages', { timeout: 400_000 }, async () => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const original = join(path, 'original')
  const [server, alertmanager] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`]
  const pages: string[] = []
  const pager = await listening((request, response) => {
    void json(request).then((body) => {
      for (const { status, labels, annotations } of body.alerts)
        if (status === 'firing' && labels.instance === site) pages.push(annotations.summary)
      response.end()
    })
  })
  let siteStatus = 200
  const site = await listening((_, response) => response.writeHead(siteStatus).end())

  const get = (url: string, login = 'ann:secret') =>
    fetch(`http://${url}`, { headers: { Authorization: `Basic ${btoa(login)}` } })
  const api = async (route: string, login?: string) =>
    (await (await get(`${server}/api/v1/${route}`, login)).json()).data
  const value = async (query: string) =>
    Number((await api(`query?query=${encodeURIComponent(query)}`)).result[0]?.value[1])
  const silences = async () => (await (await get(`${alertmanager}/api/v2/silences`)).json()).map(({ id }) => id)
  const start = async (cwd: string, flags = '') => {
    const command = `cd "$0" && exec "$1" "$2" start --storage.tsdb.block-reload-interval=1s ${flags}`
    const process = new Process('sh', ['-c', command, cwd, node, program])
    onTestFinished(async () => void (await process.stop('SIGKILL')))
    await until('the start', async () => (await get(`${server}/-/ready`, 'admin:secret')).ok, waitMs)
    return process
  }

  fs.writeFileSync(join(path, 'password'), 'secret')
  const addresses = `--web.listen-address=${server} --alertmanager.web.listen-address=${alertmanager}`
  const choices = `--webhook=${pager} --no-test --ports=${await freePort()} --interval=3s --down-after=6s`
  expect(await promhive(path, `init original ${choices} ${addresses} --password-file=password`)).toMatch(/^0: /)
  expect(await promhive(original, 'user add ann --role=viewer --password-file=../password')).toMatch(/^0: /)
  // On the machine of the missing node exporter, a quick run would make both failures one outage
  expect(await promhive(original, `add ${site} --machine=web`)).toMatch(/^0: /)
  const routes = join(original, 'alertmanager.yml')
  fs.writeFileSync(routes, fs.readFileSync(routes, 'utf8').replace(/(group_wait|group_interval): \w+/g, '$1: 1s'))
  fs.writeFileSync(join(path, 'limits.yml'), '{}')
  fs.appendFileSync(join(original, 'promhive.flags'), `--storage.limits.file=${path}/limits.yml\n`)
  fs.mkdirSync(join(original, 'data'))
  for (const daysAgo of [40, 20, 2]) {
    const samples = [0, 1].map((day) => [Date.now() - (daysAgo - 1.9 * day) * dayMs, 1].map(Math.floor))
    writeBlock(nodeDisk(), join(original, 'data'), [{ labels: { __name__: 'sales' }, samples }], { note: daysAgo })
  }

  // The retention is only on the command line, so the restored server lacks it
  const first = await start(original, '--storage.tsdb.retention.time=90d')
  expect(await promhive(original, 'amtool silence add a=b --comment=planned')).toMatch(/^0: /)
  const [silence] = await silences()
  await until('the site is checked', async () => (await value('sum(probe_success)')) === 1, waitMs)
  const checkedMs = Date.now()

  const asAdmin = { method: 'POST', headers: { Authorization: `Basic ${btoa('admin:secret')}` } }
  expect((await fetch(`http://${server}/api/promhive/backups/start`, asAdmin)).ok).toBe(false)
  expect(fs.statSync(join(original, 'data/promhive/owner')).mode & 0o077).toBe(0)
  expect(await promhive(original, 'cluster backup earlier')).toMatch(/^0: [^]*and the configuration/)
  expect(await promhive(original, 'backup ../running')).toMatch(
    new RegExp(`^0: The backup does not include:\n {2}${path}/limits.yml, which the server needs\nWrote`),
  )
  await first.stop('SIGKILL')
  expect(await promhive(path, 'backup stopped --directory=original')).toMatch(/^0: /)
  fs.rmSync(original, { recursive: true })

  for (const name of ['running', 'stopped']) {
    const backup = join(path, name)
    const restored = join(path, `from-${name}`)
    const before = statesBelow(backup)
    expect([...before].filter(([file, { mode }]) => (mode & 0o077) !== 0 || file.includes('earlier'))).toEqual([])
    expect(await promhive(path, `restore ${name} ${restored}`)).toMatch(/^0: Restored/)
    expect(await promhive(path, `restore ${name} ${restored}`)).toMatch(/^1: .*it is not empty/)
    expect(statesBelow(backup)).toEqual(before)

    siteStatus = 200
    const process = await start(restored)
    expect((await get(`${server}/api/v1/labels`, 'ann:wrong')).status).toBe(401)
    expect(await silences()).toEqual([silence])
    expect(await value(`sum(last_over_time(probe_success[1m] @ ${checkedMs / 1000}))`)).toBe(1)
    const notices = async () => JSON.stringify(await api('notifications', 'admin:secret'))
    await expect.poll(notices, { timeout: waitMs }).toContain('The retention is 15d, and the stored samples need 90d')

    expect(pages).toEqual([])
    siteStatus = 500
    await expect.poll(() => pages, { timeout: waitMs }).toContainEqual(expect.stringMatching(/is down: .*500/))
    expect(await value(oldSamples)).toBe(6)
    fs.rmSync(join(restored, 'data/retention'), { recursive: true })
    await until('the retention acts', async () => (await value(oldSamples)) === 2, waitMs)
    await process.stop('SIGKILL')
    pages.length = 0
  }
})
