// A check with a token and a login, on a running server: it works, and no viewer sees its secrets.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { freePort, Process, temporaryDirectory } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

const run = promisify(execFile)
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 90_000, interval: 500 })

it('keeps the secrets of a check through a change and a restart, and shows them nowhere', async () => {
  const { path: cwd, remove } = temporaryDirectory()
  const promhive = async (...args: string[]) => (await run(node, [program, ...args], { cwd })).stdout

  let isBroken = false
  const notifications: string[] = []
  const site = createServer((request, response) => {
    if (request.method === 'POST') return void text(request).then((body) => response.end(void notifications.push(body)))
    if (isBroken) return void request.socket.end(`${request.url} ${String(request.headers['x-key'])}\r\n\r\n`)
    const isAllowed = request.url === '/page?token=url-s3cret' && request.headers['x-key'] === 'header-s3cret'
    response.writeHead(isAllowed ? 200 : 401).end('Welcome')
  })
  await once(site.listen(0, '127.0.0.1'), 'listening')
  const siteUrl = `http://127.0.0.1:${(site.address() as AddressInfo).port}`

  const address = `127.0.0.1:${await freePort()}`
  await promhive(
    'init',
    `--webhook=${siteUrl}/pager`,
    '--interval=1s',
    '--down-after=1s',
    `--ports=${await freePort()}`,
    `--web.listen-address=${address}`,
    `--alertmanager.web.listen-address=127.0.0.1:${await freePort()}`,
  )
  const routes = join(cwd, 'alertmanager.yml')
  writeFileSync(routes, readFileSync(routes, 'utf8').replace(/(group_wait|group_interval): \w+/g, '$1: 1s'))
  writeFileSync(join(cwd, 'headers'), 'X-Key: header-s3cret\n')
  // On the machine of the missing node exporter, a quick run would make both failures one outage
  await promhive('add', `${siteUrl}/page?token=url-s3cret`, '--headers-file=headers', '--machine=web')
  rmSync(join(cwd, 'headers'))

  const start = () => new Process('sh', ['-c', 'cd "$0" && exec "$@" start', cwd, node, program])
  const servers = [start()]
  onTestFinished(async () => {
    await servers.at(-1)!.stop('SIGKILL')
    site.close().closeAllConnections()
    remove()
  })
  const get = (path: string) => fetch(`http://${address}/${path}`).then((response) => response.text(), String)
  const hasSeries = async (query: string) =>
    (await get(`api/v1/query?query=${encodeURIComponent(query)}`)).includes('"value"')
  await eventually(() => hasSeries('probe_success == 1')).toBe(true)

  // As the page Targets does it
  const [{ id, settings }] = JSON.parse(await get('api/promhive/added_targets')).data.targets
  const send = async (method: string, path: string, target: object) => {
    const request = { method, headers: { 'content-type': 'application/json' }, body: JSON.stringify(target) }
    return (await fetch(`http://${address}/api/promhive/added_targets${path}`, request)).text()
  }
  const changed = { ...settings, keyword: 'Welcome', name: 'portal' }
  expect(await send('POST', `/try?id=${id}`, changed)).toContain('keyword found')
  expect(await send('POST', '/try', { target: `${siteUrl}/page?token=url-s3cret` })).toContain('status 401')
  expect(await send('PUT', `?id=${id}`, changed)).toContain('"portal"')

  await servers[0]!.stop('SIGTERM')
  servers.push(start())
  const restartSeconds = Date.now() / 1000
  const portal = 'probe_success{instance="portal"}'
  await eventually(() => hasSeries(`${portal} == 1 and timestamp(${portal}) > ${restartSeconds}`)).toBe(true)

  isBroken = true
  await eventually(() => notifications.join()).toContain('portal is down')
  const paths = ['metrics', 'api/v1/targets', 'api/v1/status/config', 'api/v1/alerts', 'api/promhive/added_targets']
  const responses = await Promise.all([...paths, 'api/v1/series?match[]={job="sites"}'].map(get))
  const logs = servers.map((server) => server.log)
  expect(logs.join()).toContain('added_targets')
  const shown = [...responses, ...notifications, ...logs, await promhive('list'), ...globSync('**', { cwd })]
  expect(shown.filter((one) => one.includes('s3cret'))).toEqual([])

  // Without its secrets, a check must not report the site as down
  for (const name of globSync('targets/checks/*.secret', { cwd })) rmSync(join(cwd, name))
  await eventually(() => hasSeries('promhive_check_cause{cause="invalid settings"}')).toBe(true)
}, 300_000)
