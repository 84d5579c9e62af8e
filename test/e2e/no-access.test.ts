// Real programs that run out of file descriptors, or lack a permission, for a while.
import { chmodSync, cpSync, readdirSync } from 'node:fs'
import { Agent, request } from 'node:http'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { caCertificate } from '../support/certificates.ts'
import { backfilledDirectory } from '../support/failures/real-run.ts'
import { backfilledSeconds } from '../support/failures/scenario.ts'
import { startServices } from '../support/failures/services.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

const lacksTools = missingPrograms('prlimit', 'setpriv') !== ''

it.skipIf(lacksTools)(
  'own metrics work without descriptors; mail and HTTPS work afterwards, also if they were first used then',
  async () => {
    const services = await startServices()
    const { ports, received } = services
    const mail = {
      to: 'a@example.org',
      from: 'b@example.org',
      smarthost: `127.0.0.1:${ports.mail}`,
      require_tls: false,
    }
    const receivers = [
      { name: 'r', email_configs: [mail], webhook_configs: [{ url: `https://127.0.0.1:${ports.webhook}` }] },
    ]
    const config = JSON.stringify({ route: { receiver: 'r', group_wait: '0s', group_interval: '1s' }, receivers })
    const home = new ServerHome({ config, files: { 'ca.pem': caCertificate } })
    const port = await freePort()
    const flags = [
      `--config.file=${home.path}/prometheus.yml`,
      `--storage.path=${home.dataDirectory}`,
      '--cluster.listen-address=',
    ]
    const child = new Process(
      'prlimit',
      ['--nofile=100:100', node, program, 'alertmanager', ...flags, `--web.listen-address=127.0.0.1:${port}`],
      {
        SSL_CERT_FILE: `${home.path}/ca.pem`,
      },
    )
    // One connection, which is made before the shortage
    const agent = new Agent({ keepAlive: true, maxSockets: 1 })
    onTestFinished(async () => {
      agent.destroy()
      await Promise.all([child.stop('SIGKILL'), services.stop()])
      home.remove()
    })
    const send = (path, body?) =>
      new Promise((resolve, reject) => {
        const options = {
          host: '127.0.0.1',
          port,
          path,
          agent,
          method: body ? 'POST' : 'GET',
          headers: { 'content-type': 'application/json' },
        }
        request(options, (response) => resolve(text(response).then((all) => `${response.statusCode} ${all}`)))
          .on('error', reject)
          .end(body)
      })
    await until('it is ready', async () => (await send('/-/ready')).startsWith('200'), 30_000)

    const crowd = Array.from({ length: 120 }, () =>
      connect(port, '127.0.0.1')
        .on('error', () => {})
        .resume(),
    )
    await until('it has no descriptor for a connection', () => crowd.some((socket) => socket.destroyed), 30_000)
    expect(await send('/metrics')).toMatch(/^200 [^]*^process_cpu_seconds_total \d/m)
    await send('/api/v2/alerts', '[{"labels":{"alertname":"During"}}]')
    await until(
      'both have failed',
      () => /email.*(EMFILE|too many open)/.test(child.log) && /webhook.*(EMFILE|too many open)/.test(child.log),
    )
    for (const socket of crowd) socket.destroy()
    await until(
      'both are delivered',
      () => received.mail.includes('During') && received.webhook.includes('During'),
      30_000,
    )
  },
)

it.skipIf(lacksTools)(
  'a block without permissions gives a warning, and a directory of targets without them keeps its targets',
  async () => {
    const job = { job_name: 'j', file_sd_configs: [{ files: ['targets/*.json'], refresh_interval: '200ms' }] }
    const home = new ServerHome({
      config: JSON.stringify({ scrape_configs: [job] }),
      files: { 'targets/a.json': JSON.stringify([{ targets: [`127.0.0.1:${await freePort()}`] }]) },
      flags: ['--storage.tsdb.block-reload-interval=1s', '--scrape.discovery-reload-interval=50ms'],
      // Otherwise root ignores permissions
      wrap: () => (process.getuid() === 0 ? ['setpriv', '--bounding-set=-dac_override,-dac_read_search'] : []),
    })
    const blocks = backfilledDirectory()
    cpSync(`${blocks.path}/data`, home.dataDirectory, { recursive: true })
    blocks.remove()
    const paths = [
      `${home.dataDirectory}/${readdirSync(home.dataDirectory).find((name) => name.startsWith('0'))}`,
      `${home.path}/targets`,
    ]
    const permit = () => paths.forEach((path) => chmodSync(path, 0o755))
    onTestFinished(() => (permit(), home.remove()))
    chmodSync(paths[0], 0)
    const server = await home.start()
    onTestFinished(async () => void (await server.stop('SIGKILL')))
    const query = async (more = '') =>
      (await fetch(`${server.url}/api/v1/query?query=backfilled&time=${backfilledSeconds}${more}`)).json()
    const targets = async () => (await server.api('targets')).activeTargets
    expect(server.log).toMatch(/cannot open a block.*permission denied/)
    expect((await query()).error).toMatch(/^partial response: /)
    expect((await query('&partial_response=true')).warnings).toHaveLength(1)

    await until('the target is discovered', async () => (await targets()).length === 1)
    chmodSync(paths[1], 0)
    await until(
      'three scans have failed',
      () => server.log.match(/cannot list \S+targets: permission denied/g)?.length >= 3,
    )
    expect(await targets()).toHaveLength(1)

    permit()
    await until('the block is served', async () => (await query()).data.result.length === 2)
  },
)
