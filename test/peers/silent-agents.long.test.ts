// Which events of real agents become blind spots, directly and behind nginx. Each machine is a TCP forwarder with a
// loopback address of its own. VMAGENT names that program.
import { execSync } from 'node:child_process'
import { once } from 'node:events'
import { connect, createServer, type AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

const vmagent = process.env['VMAGENT'] ?? 'vmagent'
const lookbackSeconds = 10
const expectAfterSeconds = 20
const listen = '--web.listen-address=127.0.0.1:0'

type Start = Readonly<{ file: string; data: string; url: string }>
const agentPrograms = [
  {
    name: 'Prometheus',
    needs: ['prometheus'],
    command({ file, data }: Start) {
      const isVersion2 = execSync('prometheus --version 2>&1').includes('version 2.')
      const mode = isVersion2 ? '--enable-feature=agent' : '--agent'
      return ['prometheus', mode, `--config.file=${file}`, `--storage.agent.path=${data}`, listen]
    },
  },
  {
    name: 'vmagent',
    needs: [vmagent],
    command: ({ file, data, url }: Start) => [
      vmagent,
      `-promscrape.config=${file}`,
      '-promscrape.config.strictParse=false',
      `-remoteWrite.url=${url}`,
      `-remoteWrite.tmpDataPath=${data}`,
      '-httpListenAddr=127.0.0.1:0',
    ],
  },
  {
    name: 'Promhive',
    needs: [],
    command: ({ file, data }: Start) =>
      [node, program, 'serve', '--agent', `--config.file=${file}`, `--storage.agent.path=${data}`, listen], // prettier-ignore
  },
]

async function startNginx(home: ServerHome, upstream: string): Promise<number> {
  const port = await freePort()
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (kind) => `${kind}_temp_path ${home.path}/${kind};`,
  )
  const location = `proxy_pass ${upstream}; proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;`
  const http = `access_log off; ${paths.join(' ')} server { listen 127.0.0.1:${port}; location / { ${location} } }`
  home.write('nginx.conf', `daemon off; master_process off; pid ${home.path}/nginx.pid; events {} http { ${http} }`)
  const nginx = new Process('nginx', ['-e', 'stderr', '-c', `${home.path}/nginx.conf`])
  onTestFinished(() => nginx.signal('SIGKILL'))
  await until('nginx listens', async () => (await fetch(`http://127.0.0.1:${port}/-/ready`)).ok)
  return port
}

/** Returns a URL for remote write whose requests reach `port` from `localAddress`. */
async function startMachine(localAddress: string, port: number): Promise<string> {
  const forwarder = createServer((client) => {
    const upstream = connect({ host: '127.0.0.1', port, localAddress })
    client.on('error', () => upstream.destroy())
    upstream.on('error', () => client.destroy())
    client.pipe(upstream).pipe(client)
  })
  await once(forwarder.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void forwarder.close())
  return `http://127.0.0.1:${(forwarder.address() as AddressInfo).port}/api/v1/write`
}

describe.each(agentPrograms)('$name as the agent', ({ needs, command }) => {
  for (const route of ['directly', 'behind nginx']) {
    const missing = missingPrograms(...needs, ...(route === 'directly' ? [] : ['nginx']))

    it.skipIf(missing)(`is listed only if it dies, ${route} ${missing}`, { timeout: 600_000 }, async () => {
      const home = new ServerHome({ config: '' })
      const server = await home.start(
        '--web.enable-silences',
        '--web.enable-remote-write-receiver',
        `--query.lookback-delta=${lookbackSeconds}s`,
        `--blind-spots.expect-after=${expectAfterSeconds}s`,
      )
      onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
      const port = route === 'directly' ? Number(new URL(server.url).port) : await startNginx(home, server.url)

      let federated = ['stays', 'goes']
      const exporter = await Exporter.start((request, response) => {
        const lines = request.url.startsWith('/federate')
          ? federated.map((instance) => `up{job="federated",instance="${instance}"} 1 ${Date.now()}\n`)
          : ['target_info{version="1"} 1\n']
        response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(lines.join(''))
      })
      onTestFinished(() => exporter.stop())
      const job = (job_name: string, labels: object, options = {}) => ({
        job_name,
        static_configs: [{ targets: [exporter.address], labels }],
        ...options,
      })

      const agent = async (name: string, machine: number, jobs: object[], external_labels = {}) => {
        const url = await startMachine(`127.0.0.${machine}`, port)
        const configure = (scrape_configs: object[]): void => {
          const remote_write = [{ url, queue_config: { batch_send_deadline: '1s' } }]
          const global = { scrape_interval: '1s', external_labels }
          home.write(`${name}.yml`, JSON.stringify({ global, scrape_configs, remote_write }))
        }
        const [executable, ...args] = command({ file: `${home.path}/${name}.yml`, data: `${home.path}/${name}`, url })
        configure(jobs)
        let process = new Process(executable, args)
        const stop = (signal: NodeJS.Signals) => process.stop(signal, 90_000)
        onTestFinished(async () => void (await stop('SIGKILL')))
        const start = () => (process = new Process(executable, args))
        return { configure, start, stop, reload: () => process.signal('SIGHUP') }
      }

      const federate = { metrics_path: '/federate', honor_labels: true, honor_timestamps: true }
      const jobsBefore = [
        job('kept', { instance: 'a' }),
        job('federate', { instance: 'a' }, federate),
        job('removed', { instance: 'a' }),
        job('old-name', { instance: 'a' }),
        job('slow', { instance: 'a' }),
        job('pods', { instance: 'pod-1', pod: 'pod-1' }),
      ]
      const jobsAfter = [
        ...jobsBefore.slice(0, 2),
        job('new-name', { instance: 'a' }),
        job('slow', { instance: 'a' }, { scrape_interval: `${3 * lookbackSeconds}s` }),
        job('pods', { instance: 'pod-2', pod: 'pod-2' }),
      ]
      const officeJobs = (instance: string) => [job('printers', { instance: 'printer' }), job('agent', { instance })]
      const sidecarJobs = (pod: string) => [job('sidecars', { instance: pod, pod })]
      const shopJobs = [job('shops', { instance: 'localhost:9100' })]

      const reloaded = await agent('reloaded', 2, jobsBefore, { change: 'reload' })
      const restarted = await agent('restarted', 3, jobsBefore, { change: 'restart' })
      const db = await agent('db', 4, [job('machines', { instance: 'db1' })])
      const office = await agent('office', 5, officeJobs('office-1'))
      const sidecar = await agent('sidecar', 6, sidecarJobs('app-1'))
      const berlin = await agent('berlin', 7, shopJobs, { site: 'berlin' })
      await agent('paris', 7, shopJobs, { site: 'paris' })
      // These share their address with an agent that removes jobs, and with each other
      const till = await agent('till', 3, [job('counters', { instance: 'till' })])
      await agent('scale', 3, [job('counters', { instance: 'scale' })])

      const everListed = new Set<string>()
      const list = async () => {
        const response = await (await fetch(`${server.url}/api/promhive/blind-spots`)).json()
        for (const { labels } of response.data) everListed.add(Object.values(labels).join(' '))
        return response
      }
      const watch = async (seconds: number): Promise<void> => {
        for (let second = 0; second < seconds; second++) await Promise.all([list(), sleep(1_000)])
      }
      const targetCount = 2 * (jobsBefore.length + federated.length) + 8
      await expect.poll(() => server.value('count(up)'), { timeout: 120_000, interval: 1_000 }).toBe(targetCount)
      await watch(expectAfterSeconds + lookbackSeconds)

      federated = ['stays']
      for (const changed of [reloaded, restarted]) changed.configure(jobsAfter)
      reloaded.reload()
      await Promise.all([
        restarted.stop('SIGTERM').then(restarted.start),
        db.stop('SIGKILL').then(() => agent('laptop', 8, [job('machines', { instance: 'laptop' })])),
        // Prometheus needs about as long for its first samples as the lookback of this test, so these overlap
        agent('office-2', 9, officeJobs('office-2'))
          .then(() => sleep(5_000))
          .then(() => office.stop('SIGTERM')),
        agent('sidecar-2', 10, sidecarJobs('app-2'))
          .then(() => sleep(5_000))
          .then(() => sidecar.stop('SIGTERM')),
        berlin.stop('SIGKILL'),
        till.stop('SIGKILL'),
      ])
      await watch(7 * lookbackSeconds)
      expect([...everListed].sort()).toEqual(['db1 machines', 'localhost:9100 shops berlin', 'till counters'])
      const { data, notes } = await list()
      expect(notes).toContainEqual(expect.objectContaining({ message: expect.stringContaining('job "removed"') }))

      for (const { id } of data) await fetch(`${server.url}/api/promhive/blind-spots/${id}/dismiss`, { method: 'POST' })
      everListed.clear()
      db.start()
      await expect.poll(() => server.value('up{instance="db1"}'), { timeout: 60_000 }).toBe(1)
      await watch(5)
      await db.stop('SIGKILL')
      await watch(4 * lookbackSeconds)
      expect([...everListed]).toEqual([])
    })
  }
})
