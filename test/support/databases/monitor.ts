// A server from `promhive init` with all its defaults, whose notifications go to a webhook.
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { parse } from 'yaml'
import { freePort } from '../../../src/core/ports/node/net/free-port.ts'
import { Exporter } from '../exporter.ts'
import { Process, temporaryDirectory, until } from '../processes.ts'
import { node, program } from '../server.ts'

type Strings = Readonly<Record<string, string>>
type NotifiedAlert = Readonly<{ status: string; labels: Strings; annotations: Strings }>

/** Built-in alerts that get other durations in a copy of their rule, because they would take too long. */
export type Shortened = Readonly<Record<string, Readonly<{ for?: string; keep_firing_for?: string }>>>

export async function startMonitor(shortened: Shortened = {}) {
  const directory = temporaryDirectory()
  const promhive = (...args: string[]) => promisify(execFile)(node, [program, ...args], { cwd: directory.path })
  const [webhookPort, port, alertmanagerPort] = [await freePort(), await freePort(), await freePort()]

  // A notification repeats the other alerts of its group, so only changes are kept
  const changes: NotifiedAlert[] = []
  async function record(request, response) {
    const { alerts } = (await json(request)) as { alerts: NotifiedAlert[] }
    for (const alert of alerts) {
      const previous = changes.findLast(({ labels }) => JSON.stringify(labels) === JSON.stringify(alert.labels))
      if (previous?.status !== alert.status) changes.push(alert)
    }
    response.end()
  }
  const webhook = createServer((request, response) => void record(request, response)).listen(webhookPort, '127.0.0.1')

  // Unless it finds a node exporter, `init` adds one on the default port
  const machine = await Exporter.start((_, response) =>
    response.writeHead(200, { 'content-type': 'text/plain' }).end('node_load1 1\n'),
  )
  await promhive(
    'init',
    `--webhook=http://127.0.0.1:${webhookPort}/`,
    '--no-test',
    `--ports=${machine.address.split(':')[1]}`,
    `--web.listen-address=127.0.0.1:${port}`,
    `--alertmanager.web.listen-address=127.0.0.1:${alertmanagerPort}`,
  )
  for (const [alert, durations] of Object.entries(shortened)) {
    const file = parse((await promhive('rules', alert)).stdout)
    Object.assign(file.groups[0].rules[0], durations)
    writeFileSync(join(directory.path, `rules/${alert}.yml`), JSON.stringify(file))
  }
  const server = new Process('env', [`--chdir=${directory.path}`, node, program, 'start'])
  const url = `http://127.0.0.1:${port}`
  await until('the server is ready', async () => (await fetch(`${url}/-/ready`)).ok, 180_000, 500)

  async function api(path: string, parameters: Strings = {}) {
    const body = await (await fetch(`${url}/api/v1/${path}?${new URLSearchParams(parameters)}`)).json()
    if (body.status !== 'success') throw new Error(`${path} ${JSON.stringify(parameters)}: ${body.error}`)
    return body.data
  }
  let added: Promise<unknown> = Promise.resolve()

  return {
    api,
    /** Adds one exporter at a time, as a person would. */
    add: (address: string, ...flags: string[]) =>
      (added = added.catch(() => {}).then(() => promhive('add', address, ...flags))),
    /** What was notified about the jobs, such as `firing RedisDown`. */
    changesOf: (...jobs: string[]): string[] =>
      changes
        .filter(({ labels }) => jobs.includes(labels.job))
        .map(({ status, labels }) => `${status} ${labels.alertname}`),
    /** The labels of the jobs' pending and firing alerts. */
    async alertsOf(...jobs: string[]): Promise<Strings[]> {
      const { alerts } = await api('alerts')
      return alerts.map(({ labels }) => labels).filter(({ job }) => jobs.includes(job))
    },
    async stop(): Promise<void> {
      await server.stop('SIGKILL')
      await machine.stop()
      webhook.close().closeAllConnections()
      directory.remove()
    },
  }
}

export type Monitor = Awaited<ReturnType<typeof startMonitor>>
