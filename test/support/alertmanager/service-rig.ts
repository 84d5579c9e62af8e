// An Alertmanager in virtual time whose one receiver calls the mock of a service, or a mail server.
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { utc } from '../../../src/core/base/time-zone.ts'
import { parseAlertmanagerConfig } from '../../../src/config/alertmanager/alertmanager-config.ts'
import { parseAlertmanagerFlags } from '../../../src/config/alertmanager/alertmanager-flags.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { momentOf } from '../../../src/core/model/moment.ts'
import type { Mail } from '../../../src/core/ports/mail.ts'
import { promisesOnly, simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../src/core/ports/simulated/http.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { openAlertmanager } from '../../../src/server/alertmanager/assemble.ts'
import { alertmanagerSettings } from '../../../src/server/alertmanager/settings.ts'
import type { ServiceAnswer } from './receiver.ts'
import { services, type Delivery, type Service } from './services.ts'

export type ServiceName = keyof typeof services
type Pairs = Readonly<Record<string, string>>
type RigOptions = Readonly<{ service?: Service; mail?: Mail; route?: object }>

const noMail: Mail = { send: () => Promise.reject(new Error('no mail here')) }
const args = ['--cluster.listen-address=', '--storage.path=/data', '--web.external-url=http://am']

/** @param entry keys of the integration, in addition to those of `services` */
export async function serviceRig(
  name: ServiceName | 'email' | 'webhook',
  entry: object = {},
  options: RigOptions = {},
) {
  const clock = simulatedClock(1_800_000_000_000, promisesOnly())
  const random = simulatedRandom(1)
  const network = simulatedNetwork(clock, random)
  const [openService, usual] = name === 'email' || name === 'webhook' ? [] : services[name]
  const service = options.service ?? openService?.()
  /** `next` are sent instead of the service's responses, once each. */
  const seen = {
    deliveries: [] as Delivery[],
    bodies: [] as string[],
    next: [] as ServiceAnswer[],
    errors: [] as string[],
  }
  for (const host of ['svc', 'api.pushover.net', 'events.pagerduty.com']) {
    network.serve(host, ({ method, url, body }) => {
      const request = { method, url, body: new TextDecoder().decode(body) }
      seen.bodies.push(request.body)
      const { text = '', ...response } =
        seen.next.shift() ?? service!.respond(request, (delivery) => seen.deliveries.push(delivery))
      return { ...response, body: new TextEncoder().encode(text) }
    })
  }
  const route = { receiver: 'team', group_by: ['alertname'], group_wait: '1s', group_interval: '1m', ...options.route }
  const receivers = [{ name: 'team', [`${name}_configs`]: [{ send_resolved: true, ...usual, ...entry }] }]
  const { config, problems } = parseAlertmanagerConfig(JSON.stringify({ route, receivers }), '')
  if (config === null) throw new Error(JSON.stringify(problems))
  const { flags, features } = parseAlertmanagerFlags(args, { name: '', version: '' })
  const logger = {
    ...silentLogger,
    child: () => logger,
    error: (_: object, message: string) => void seen.errors.push(message),
  }
  const metrics = new MetricsRegistry()
  const ports = { http: network.http('am'), mail: options.mail ?? noMail, environment: {}, localZone: utc }
  const settings = alertmanagerSettings(flags, features)
  const { alertmanager } = await openAlertmanager(settings, config, {
    clock,
    disk: simulatedDisk(random),
    random,
    logger,
    metrics,
    receivers: ports,
  })
  const post = (labels: Pairs, annotations: Pairs, lastsMs: number): Promise<unknown> => {
    const alert = {
      labels: labelsFromObject({ alertname: 'Down', ...labels }),
      annotations: labelsFromObject(annotations),
    }
    return Promise.resolve(
      alertmanager.post([{ ...alert, startsAt: null, endsAt: momentOf(clock.nowMs() + lastsMs), generatorUrl: '' }]),
    )
  }
  return {
    ...seen,
    metrics,
    allDecisions: () => alertmanager.decisions.groups(),
    decisions: () => alertmanager.decisions.ofGroup('{}:{alertname="Down"}').map(({ kind, why }) => `${kind}: ${why}`),
    wait: (seconds: number) => clock.advance(seconds * 1000),
    /** Fires an alert for a day, and lets `seconds` pass. */
    async fire(labels: Pairs = {}, annotations: Pairs = {}, seconds = 65): Promise<void> {
      await Promise.all([post(labels, annotations, 86_400_000), clock.advance(seconds * 1000)])
    },
    async resolve(labels: Pairs = {}, annotations: Pairs = {}): Promise<void> {
      await Promise.all([post(labels, annotations, 0), clock.advance(65_000)])
    },
  }
}
