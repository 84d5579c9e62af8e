// A heartbeat is added to a running server. Its URL redirects, as one with http:// does at most services.
import { execFile } from 'node:child_process'
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

const waitMs = 60_000

it('notes that the heartbeat is missing, until one arrives', { timeout: 180_000 }, async () => {
  const pages: string[] = []
  let pingCount = 0
  const service = await Exporter.start((request, response) => {
    if (request.url === '/ping') pingCount++
    response.writeHead(200, { 'content-type': 'text/html' }).end('OK')
  })
  const front = await Exporter.start(async (request, response) => {
    const body = await text(request)
    const location = `http://${service.address}${request.url === '/ping' ? '/ping' : '/welcome'}`
    if (request.url === '/team') pages.push(body)
    response.writeHead(request.url === '/team' ? 200 : 301, { location }).end()
  })
  const { path: cwd, remove } = temporaryDirectory()
  const run = (...args: string[]): Promise<{ code: unknown; output: string }> =>
    new Promise((resolve) => {
      const done = (error, stdout, stderr) => resolve({ code: error?.code ?? 0, output: stdout + stderr })
      execFile(node, [program, ...args], { cwd }, done).stdin!.end()
    })

  const url = `http://${front.address}`
  const [web, alertmanager, closed] = [await freePort(), await freePort(), await freePort()]
  const flags = [
    `--webhook=${url}/team`,
    `--ports=${closed}`,
    '--interval=1s',
    `--web.listen-address=127.0.0.1:${web}`,
    `--alertmanager.web.listen-address=127.0.0.1:${alertmanager}`,
  ]
  expect(await run('init', 'other', ...flags, `--heartbeat=${url}/ping`)).toMatchObject({ code: 0 })
  expect(await run('init', ...flags)).toMatchObject({ code: 0 })
  appendFileSync(join(cwd, 'promhive.flags'), '--config.auto-reload-interval=1s\n--storage.workers=1\n')
  const server = new Process('sh', ['-c', 'cd "$0" && exec "$@"', cwd, node, program, 'start'])
  onTestFinished(async () => {
    server.signal('SIGKILL')
    await Promise.all([server.exited, service.stop(), front.stop()])
    remove()
  })
  const get = (port: number, path: string) =>
    fetch(`http://127.0.0.1:${port}${path}`).then(
      (response) => response.text(),
      () => '',
    )
  const hasNote = async (part: string) => (await get(web, '/api/promhive/blind-spots')).includes(part)
  await until('the note appears', () => hasNote('There is no heartbeat'), waitMs, 250)
  expect(await run('status')).toMatchObject({ code: 0, output: expect.stringContaining('notify add --heartbeat=URL') })

  const behindLogin = await run('notify', 'add', `--heartbeat=${url}/private`)
  expect(behindLogin).toMatchObject({ code: 1, output: expect.stringContaining('may be a login page') })
  expect(await run('notify', 'add', `--webhook=${url}/ping`)).toMatchObject({ code: 1 })
  expect(await run('notify', 'add', `--webhook=${url}/team`, `--heartbeat=${url}/ping`)).toMatchObject({ code: 1 })

  expect(await run('notify', 'add', `--heartbeat=${url}/ping`)).toMatchObject({ code: 0 })
  pingCount = 0
  await until('a heartbeat arrives', () => pingCount > 0, waitMs, 250)
  const count = async (name: string) => {
    const samples = (await get(alertmanager, '/metrics')).matchAll(new RegExp(`^${name}\\{.*\\} (\\d+)$`, 'gm'))
    return samples.reduce((sum, [, value]) => sum + Number(value), 0)
  }
  await until('it is counted', async () => (await count('alertmanager_notification_requests_total')) > 0, waitMs, 250)
  expect(await count('alertmanager_notification_requests_failed_total')).toBe(0)
  expect(await hasNote('no-heartbeat')).toBe(false)
  expect(await run('notify', 'test', 'heartbeat')).toMatchObject({ code: 0 })

  expect(await run('notify', 'remove', 'heartbeat')).toMatchObject({ code: 0 })
  await until('the note returns', () => hasNote('Watchdog is sent nowhere'), waitMs, 250)
  appendFileSync(join(cwd, 'prometheus.yml'), `blind_spots: { exempt: ['{kind="no-heartbeat"}'] }\n`)
  await until('the note is hidden', async () => !(await hasNote('no-heartbeat')), waitMs, 250)
  expect(pages.filter((page) => page.includes('Watchdog'))).toEqual([])
})
