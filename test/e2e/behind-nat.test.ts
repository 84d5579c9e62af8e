// Follows docs/agents.md with its own files. Paths, addresses and intervals differ, and the agent is started as the
// package's unit starts it.
import { execFile } from 'node:child_process'
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { node, program, root } from '../support/server.ts'

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8')
const guide = read(root, 'docs/agents.md')
const [agentConfig, agentEnv] = Array.from(guide.matchAll(/^```(?:yaml|ini)\n([^`]*)```/gm), ([, block]) => block)
const waitMs = 120_000

const promhive = (cwd: string, commandLine: string) =>
  promisify(execFile)(node, [program, ...commandLine.split(' ')], { cwd })

function start(directory: string, commandLine: string): Process {
  const started = new Process('sh', ['-c', 'cd "$0" && exec "$@"', directory, node, program, ...commandLine.split(' ')])
  onTestFinished(async () => void (await started.stop('SIGKILL')))
  return started
}

/** Returns the agent's password. */
async function admitAgent(directory: string): Promise<string> {
  const commands = /^```sh\n([^`]*)```/m.exec(guide)[1].replace('sudo promhive', '"$0" "$1"')
  await promisify(execFile)('sh', ['-ec', commands, node, program], { cwd: directory })
  await promhive(directory, 'user add ann --role=viewer --password-file=password')

  appendFileSync(join(directory, 'promhive.flags'), `${/add `(--\S+)` to `ARGS`/.exec(guide)[1]}\n`)
  return read(directory, 'shop1.password')
}

it(
  'an agent with the role sender delivers its samples, also those of an outage, and reads none',
  { timeout: 4 * waitMs },
  async () => {
    const { path, remove } = temporaryDirectory()
    onTestFinished(remove)
    const [serverHome, agentHome] = [join(path, 'server'), join(path, 'agent')]
    const [server, alertmanager, agent, exporterPort] = [
      await freePort(),
      await freePort(),
      await freePort(),
      await freePort(),
    ]
    for (const directory of [serverHome, agentHome]) mkdirSync(directory)

    writeFileSync(join(serverHome, 'password'), 'secret')
    const addresses = `--web.listen-address=127.0.0.1:${server} --alertmanager.web.listen-address=127.0.0.1:${alertmanager}`
    await promhive(
      serverHome,
      `init --yes --no-notifications --ports= --retention=90d --password-file=password ${addresses}`,
    )
    const agentPassword = await admitAgent(serverHome)

    // The value counts the scrapes, so that a lost sample shows
    let scrapes = 0
    const exporter = createServer((_, response) =>
      response.setHeader('Content-Type', 'text/plain').end(`scrapes ${++scrapes}\n`),
    )
    exporter.listen(exporterPort, '127.0.0.1')
    onTestFinished(() => void exporter.close())

    writeFileSync(join(agentHome, 'password'), agentPassword)
    writeFileSync(
      join(agentHome, 'prometheus.yml'),
      agentConfig
        .replace('15s', '2s')
        .replace('127.0.0.1:9100', `127.0.0.1:${exporterPort}`)
        .replace('https://example.org/prom', `http://127.0.0.1:${server}`),
    )
    // The receiver lets the test give the agent an old sample
    const flags = /^ARGS="(.*)"$/m.exec(agentEnv)[1].replace('9090', `${agent} --web.enable-remote-write-receiver`)
    const command = /^ExecStart=\S+ (.*)/m.exec(read(root, 'examples/promhive-init.service'))[1].replace('$ARGS', flags)
    start(agentHome, command.replace(/\/(etc|run|var\/cache)\/promhive/g, agentHome))

    // The server is down at first
    await until('scrapes of the agent', async () => scrapes >= 3, waitMs)
    const scrapesOfOutage = scrapes
    start(serverHome, 'start')

    const request = (route: string, authorization: string, method = 'GET'): Promise<Response> =>
      fetch(`http://127.0.0.1:${server}/api/v1/${route}`, { method, headers: { authorization } })
    const arrives = (query: string) =>
      until(
        query,
        async () => {
          const response = await request(`query?query=${encodeURIComponent(query)}`, `Basic ${btoa('ann:secret')}`)
          return (await response.json()).data.result.length > 0
        },
        waitMs,
      )
    await arrives(`min_over_time(scrapes{instance="shop1:9100"}[1h]) < ${scrapesOfOutage}`)
    await arrives('up{job="node", instance="shop1:9100"} == 1')

    const weekendOld = { labels: [['__name__', 'weekend']], samples: [[1, Date.now() - 3 * 86_400_000]] }
    await fetch(`http://127.0.0.1:${agent}/api/v1/write`, { method: 'POST', body: compressed(encodeV1([weekendOld])) })
    await arrives('last_over_time(weekend[4d])')

    expect((await request('labels', `Basic ${btoa(`shop1:${agentPassword.trim()}`)}`)).status).toBe(403)
    expect((await request('write', '', 'POST')).status).toBe(401)
  },
)
