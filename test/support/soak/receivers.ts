// Soaks of receivers. A round is one notification that the mock of the service has accepted.
import { once } from 'node:events'
import { SMTPServer } from 'smtp-server'
import { services } from '../alertmanager/services.ts'
import { until } from '../processes.ts'
import { programAddress, type Site, type Soak } from './site.ts'

const groups = 16

/** Starts an Alertmanager that repeats the notifications of some groups as fast as it can. */
async function notify(site: Site, integration: string, entry: object): Promise<void> {
  const config = {
    route: { receiver: 'team', group_by: ['...'], group_wait: '0s', group_interval: '10ms', repeat_interval: '10ms' },
    receivers: [{ name: 'team', [`${integration}_configs`]: [entry] }],
  }
  await site.start([
    'alertmanager',
    `--config.file=${site.write('alertmanager.yml', config)}`,
    '--cluster.listen-address=',
  ])

  const alerts = Array.from({ length: groups }, (_, i) => ({
    labels: { alertname: 'Down', instance: `machine-${i}` },
    endsAt: new Date(Date.now() + 86_400_000),
  }))
  const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(alerts) }
  await until('the alerts are taken', async () => (await fetch(`http://${programAddress}/api/v2/alerts`, post)).ok)
}

const serviceSoaks = Object.entries(services).map(([name, [openService, entry]]): [string, Soak] => [
  name,
  async (site) => {
    const service = openService()
    let deliveries = 0
    // Pushover's address cannot be configured
    site.addHosts(['svc', 'api.pushover.net'])
    await site.serve('https', 443, (request) => service.respond(request, () => deliveries++))
    await notify(site, name, JSON.parse(JSON.stringify(entry).replaceAll('http://svc', 'https://svc')))
    return () => deliveries
  },
])

export const receiverSoaks: Readonly<Record<string, Soak>> = {
  ...Object.fromEntries(serviceSoaks),

  async webhook(site) {
    let deliveries = 0
    await site.serve('h2', 443, () => {
      deliveries++
      return { status: 200 }
    })
    await notify(site, 'webhook', { url: 'https://localhost/' })
    return () => deliveries
  },

  async email(site) {
    let deliveries = 0
    const smtp = new SMTPServer({
      ...site.tls,
      disableReverseLookup: true,
      onAuth: ({ username }, _, done) => done(null, { user: username }),
      onData: (stream, _, done) =>
        stream.resume().on('end', () => {
          deliveries++
          done()
        }),
    })
    await once(smtp.on('error', () => {}).listen(587, '127.0.0.1'), 'listening')
    const login = { auth_username: 'kim', auth_password: 'secret' }
    await notify(site, 'email', { smarthost: 'localhost:587', from: 'a@example.org', to: 'b@example.org', ...login })
    return () => deliveries
  },
}
