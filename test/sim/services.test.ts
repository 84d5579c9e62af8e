// The rules of a service on whole servers: they wake up with its exporter, and their alerts outlast restarts.
import { expect, it } from 'vitest'
import { watch } from '../support/paging/outages.ts'

const haproxy = (connections: number): string =>
  [
    'haproxy_process_start_time_seconds 1',
    'haproxy_process_max_connections 100',
    `haproxy_process_current_connections ${connections}`,
  ].join('\n')

it.each([false, true])(
  'an alert of a new exporter outlasts its outage and a restart, in a hive: %s',
  async (isHive) => {
    let response: string | number = 'other_metric 1'
    const server = watch({ lb: { respond: () => response } }, { rules: ['TargetDown'], services: ['haproxy'], isHive })
    const messages = () => server.messages['lb'].map(({ status, labels }) => `${status} ${labels.alertname}`)
    await server.begin(60)

    response = haproxy(95)
    await server.pass(360)
    expect(messages()).toEqual(['firing HaproxyConnectionsAlmostUsedUp'])

    response = 503
    await server.pass(240)
    await server.restart()
    await server.pass(240)
    response = haproxy(95)
    await server.pass(120)
    expect(messages().slice(1)).toEqual(['firing TargetDown', 'resolved TargetDown'])

    response = haproxy(10)
    await server.pass(240)
    expect(messages().slice(3)).toEqual(['resolved HaproxyConnectionsAlmostUsedUp'])
  },
)
