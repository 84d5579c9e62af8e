// The launcher of the images where it is not process 1, as in a pod whose containers share their processes.
import { readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { freePort, Process, until } from '../support/processes.ts'
import { node, root, ServerHome } from '../support/server.ts'

it.runIf(process.platform === 'linux')(
  'a process named prometheus reloads on SIGHUP, as prometheus-operator expects',
  async () => {
    const home = new ServerHome({ config: '{}' })
    const script = readFileSync(`${root}/image/launcher.sh`, 'utf8').replace('home=/promhive', `home='${root}'`)
    writeFileSync(`${home.path}/prometheus`, script, { mode: 0o755 })
    const address = `127.0.0.1:${await freePort()}`
    const flags = [
      `--config.file=${home.path}/prometheus.yml`,
      `--storage.tsdb.path=${home.dataDirectory}`,
      `--web.listen-address=${address}`,
    ]
    const launcher = new Process(`${home.path}/prometheus`, flags, { PATH: `${dirname(node)}:${process.env['PATH']}` })
    onTestFinished(async () => (await launcher.stop('SIGTERM'), home.remove()))
    await until('it is ready', () => launcher.log.includes('Server is ready'), 60_000)
    expect(readFileSync(`/proc/${launcher.pid}/comm`, 'utf8')).toBe('prometheus\n')

    home.write('prometheus.yml', 'global: { external_labels: { version: second } }')
    launcher.signal('SIGUSR1')
    launcher.signal('SIGHUP')
    await until('it has reloaded', async () =>
      (await (await fetch(`http://${address}/api/v1/status/config`)).text()).includes('second'),
    )
    launcher.signal('SIGTERM')
    expect(await launcher.exited).toBe(0)
  },
)
