// The files of each release's `init` start with the command that it printed, and page as they are. The commands of this
// version then extend them.
import { execFile } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { releases, requiredLauncherOf } from '../support/releases.ts'
import { node, program } from '../support/server.ts'

const top = temporaryDirectory()
afterAll(top.remove)
const waitMs = 120_000

/** Release 0.2 brought `init`, and 0.4 the heartbeat. */
const withInit = releases.slice(releases.indexOf('ea783b1'))
const withHeartbeat = releases.slice(releases.indexOf('397c80a7'))

const disk = '{device="/dev/sda",fstype="ext4",mountpoint="/"}'
const fullMachine = `node_exporter_build_info 1
node_cpu_seconds_total{cpu="0",mode="idle"} 1
node_filesystem_size_bytes${disk} 1e9
node_filesystem_avail_bytes${disk} 1e6
node_filesystem_readonly${disk} 0
`

it.for(withInit)('the files of %s', { timeout: 5 * waitMs }, async (commit) => {
  const released = requiredLauncherOf(commit, top.path)
  const { path: home, remove } = temporaryDirectory()
  onTestFinished(remove)
  const run = async (launcher: string, ...words: string[]): Promise<string> =>
    (await promisify(execFile)(node, [launcher, ...words], { cwd: home })).stdout
  const files = () =>
    globSync(['*.{yml,flags}', 'rules/*'], { cwd: home }).map((file) => [file, readFileSync(join(home, file), 'utf8')])

  const messages: string[] = []
  const pager = await Exporter.start(async (request, response) => {
    messages.push(`${request.url} ${await text(request)}`)
    response.end()
  })
  const machine = await Exporter.text(() => fullMachine)
  onTestFinished(async () => void (await Promise.all([pager.stop(), machine.stop()])))
  const arrives = (path: string, alert: string) =>
    until(`${alert} at ${path}`, () => messages.some((one) => one.startsWith(path) && one.includes(alert)), waitMs)

  const address = `127.0.0.1:${await freePort()}`
  const hasHeartbeat = withHeartbeat.includes(commit)
  const printed = await run(
    released,
    'init',
    `--webhook=http://${pager.address}/team`,
    ...(hasHeartbeat ? [`--heartbeat=http://${pager.address}/heartbeat`] : []),
    '--no-test',
    `--ports=${machine.address.split(':')[1]}`,
    '--interval=2s',
    `--web.listen-address=${address}`,
    `--alertmanager.web.listen-address=127.0.0.1:${await freePort()}`,
  )
  const written = files()

  const command = /Start the server:\s+promhive (.+?)\n\n/s.exec(printed)[1].split(/[\s\\]+/)
  const server = new Process('sh', ['-c', 'cd "$0" && exec "$@"', home, node, program, ...command])
  onTestFinished(async () => void (await server.stop('SIGKILL')))
  const valueOf = async (query: string): Promise<string | undefined> => {
    const response = await fetch(`http://${address}/api/v1/query?${new URLSearchParams({ query })}`)
    return (await response.json()).data.result[0]?.value[1]
  }

  await arrives('/team', 'DiskAlmostFull')
  if (hasHeartbeat) await arrives('/heartbeat', 'Watchdog')
  await until('all targets are up', async () => (await valueOf('sum(up)')) === '3', waitMs)
  expect(files()).toEqual(written)

  await run(program, 'add', `tcp://${machine.address}`)
  await run(program, 'notify', 'add', `--webhook=http://${pager.address}/second`)
  await run(program, 'tool', 'check', 'config', 'prometheus.yml')
  server.signal('SIGHUP')
  await until('the check runs', async () => (await valueOf('probe_success')) === '1', waitMs)
  // The new channel gets the firing alert only after the `group_interval`, which was five minutes before 0.11
  await arrives('/second', 'TestNotification')
  expect(server.log).not.toContain('level=ERROR')
})
