// A server from `promhive init` with all its defaults, whose notifications go to a webhook.
import { execFile } from 'node:child_process'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { freePort } from '../../../src/core/ports/node/net/free-port.ts'
import { Exporter } from '../exporter.ts'
import { Process, temporaryDirectory, until } from '../processes.ts'
import { node, program } from '../server.ts'

type Strings = Readonly<Record<string, string>>
export type NotifiedAlert = Readonly<{ status: string; labels: Strings; annotations: Strings }>

export async function startMonitor() {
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
  const server = new Process('env', [`--chdir=${directory.path}`, node, program, 'start'])
  const url = `http://127.0.0.1:${port}`
  await until('the server is ready', async () => (await fetch(`${url}/-/ready`)).ok, 180_000, 500)

  return {
    changes,
    promhive,
    async api(path: string, parameters: Strings = {}) {
      const body = await (await fetch(`${url}/api/v1/${path}?${new URLSearchParams(parameters)}`)).json()
      if (body.status !== 'success') throw new Error(`${path} ${JSON.stringify(parameters)}: ${body.error}`)
      return body.data
    },
    async stop(): Promise<void> {
      await server.stop('SIGKILL')
      await machine.stop()
      webhook.close().closeAllConnections()
      directory.remove()
    },
  }
}
