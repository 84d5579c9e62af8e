// What reaches people with the alertmanager.yml of `promhive init`.
import { describe, expect, it, onTestFinished } from 'vitest'
import { alertmanagerFile, settingsOf } from '../../../src/cli/init/alertmanager-file.ts'
import { destinationsOf, type DestinationFlags } from '../../../src/cli/init/destinations.ts'
import { Cancel } from '../../../src/core/base/cancel.ts'
import { startAlertmanager } from '../../support/alertmanager/alertmanager.ts'
import { notification, notifiedAlert } from '../../support/alertmanager/notification.ts'
import { receiversOf, serviceWorld, settled } from '../../support/alertmanager/receiver.ts'

describe('grouping', () => {
  /** Lets machines fail at these seconds, and returns for each how long it waited to be named. */
  async function fail(secondsOfFailures: readonly number[]) {
    const rig = await startAlertmanager(alertmanagerFile(destinationsOf({ webhook: 'http://svc/' })))
    onTestFinished(() => rig.close())
    const startMs = rig.clock.nowMs()
    for (const [machine, seconds] of secondsOfFailures.entries()) {
      await rig.clock.advance(startMs + seconds * 1000 - rig.clock.nowMs())
      const labels = { alertname: 'TargetDown', instance: `m${machine}` }
      await rig.ask('POST', '/api/v2/alerts', [{ labels, endsAt: new Date(startMs + 3_600_000).toISOString() }])
    }
    await rig.clock.advance(600_000)

    const waits = secondsOfFailures.map((seconds, machine) => {
      const first = rig.told.find(({ alerts }) => alerts.some(({ labels }) => labels.includes(`m${machine}`)))
      return (first!.nowMs - startMs) / 1000 - seconds
    })
    return { longestWait: Math.max(...waits), messages: rig.told.length }
  }

  it.each([11, 15, 56, 200])('names a machine within a minute that fails %d s after another', async (seconds) => {
    expect((await fail([0, seconds])).longestWait).toBeLessThanOrEqual(45)
  })

  it.each([
    ['within two evaluations', 15, 2],
    ['within two minutes', 120, 4],
  ])('sends few messages for fifty machines that fail %s', async (_, spread, messages) => {
    const result = await fail(Array.from({ length: 50 }, (_, i) => Math.round((i * spread) / 49 / 15) * 15))
    expect(result.longestWait).toBeLessThanOrEqual(45)
    expect(result.messages).toBe(messages)
  })
})

describe('a resolution that a rule resends', () => {
  /** `step` posts alerts by their instance, start and end in minutes, and returns what the next messages announce. */
  async function startRig() {
    const rig = await startAlertmanager(alertmanagerFile(destinationsOf({ webhook: 'http://svc/' })))
    onTestFinished(() => rig.close())
    const startMs = rig.clock.nowMs()
    const at = (minute: number): Date => new Date(startMs + minute * 60_000)
    const step = async (...alerts: (readonly [string, number, number?])[]): Promise<string[]> => {
      const posted = alerts.map(([instance, start, end = 60]) => ({
        labels: { alertname: 'TargetDown', instance },
        startsAt: at(start),
        endsAt: at(end),
      }))
      await rig.ask('POST', '/api/v2/alerts', posted)
      await rig.clock.advance(60_000)
      const describeAlert = ({ labels, status, isRepeatedResolution }): string =>
        `${labels.at(-1)} ${isRepeatedResolution ? 'repeated' : status}`
      return rig.told.splice(0).map(({ alerts }) => alerts.map(describeAlert).join(', '))
    }
    return { rig, step }
  }

  it('stays in the notification, marked as repeated, and the next outage has its own', async () => {
    const { step } = await startRig()
    expect(await step(['a', 0])).toEqual(['a firing'])
    expect(await step(['a', 0, 1])).toEqual(['a resolved'])
    expect(await step(['a', 0, 1], ['b', 2])).toEqual(['a repeated, b firing'])
    expect(await step(['a', 0, 1], ['b', 2, 3])).toEqual(['a repeated, b resolved'])
    expect(await step(['a', 4], ['b', 2, 3])).toEqual(['a firing, b repeated'])
    expect(await step(['a', 4, 5], ['b', 2, 3])).toEqual(['a resolved, b repeated'])
  })

  it.each([
    ['has failed', { kind: 'failed', retry: false, reason: 'clientError', message: 'refused' }],
    ['may have arrived', { kind: 'failed', retry: true, unsure: true, reason: 'other', message: 'no response' }],
    ['was replaced by plain text', { kind: 'sent', fallback: { reason: 'refused', message: 'refused' } }],
  ] as const)('is announced again if its message %s', async (_, response) => {
    const { rig, step } = await startRig()
    await step(['a', 0])
    rig.responses.push(response)
    const messages = [...(await step(['a', 0, 1])), ...(await step(['a', 0, 1], ['b', 2]))]
    expect(messages[1]).toMatch(/^a resolved/)
  })

  it('is announced again if its message may have been shortened', async () => {
    const { step } = await startRig()
    await step(['a', 0], ...Array.from({ length: 10 }, (_, i) => [`m${i}`, 0] as const))
    expect(await step(['a', 0, 1])).toEqual([expect.stringMatching(/^a resolved/)])
    expect(await step(['a', 0, 1], ['b', 2])).toEqual([expect.stringMatching(/^a resolved/)])
  })
})

const markup = '<b>&"x"</b> [a](http://b) *c* _d_ node_exporter'

function alertsOf(count: number, extra = '') {
  return Array.from({ length: count }, (_, i) => ({
    ...notifiedAlert({
      labels: { instance: `web${i}.example.org:9100${extra}`, severity: 'critical' },
      annotations: {
        summary: `web${i}.example.org:9100${extra} is down`,
        description: 'Call the provider',
        runbook_url: 'http://am/manual?page=down',
        promhive_check_selectors: 'vanished',
      },
      // The last alert is the newest
      startsAt: i === count - 1 ? '2026-01-02T03:30:00Z' : '2026-01-02T03:00:00Z',
    }),
    generatorUrl: 'http://am/graph?g0.expr=up',
  }))
}

/** The body of the request, or the mail. */
async function send(flags: DestinationFlags, alerts: ReturnType<typeof alertsOf>) {
  const { clock, requests, parts } = serviceWorld([{ status: 200, text: flags.slack ? 'ok' : '{"ok":true}' }], ['svc'])
  const mails = []
  const mail = { send: async (one) => (mails.push(one), { refused: [], deferred: [] }) }
  const [destination] = destinationsOf(flags)
  const entries = { [`${destination!.integration}_configs`]: [settingsOf(destination!)] }
  const [receiver] = receiversOf(entries, {}, { ...parts, mail })
  const result = await settled(clock, receiver!.send(notification({ alerts }), new Cancel()))
  expect(result).toMatchObject({ kind: 'sent' })
  expect(result.fallback ?? null).toBeNull()
  return { mail: mails[0], request: requests[0], json: requests[0] && JSON.parse(requests[0].body) }
}

const channels = {
  email: { email: 'a@example.org' },
  slack: { slack: 'http://svc/' },
  discord: { discord: 'http://svc/' },
  teams: { teams: 'http://svc/' },
  telegram: { telegram: '1:a', 'telegram.chat': '-5', 'telegram.apiUrl': 'http://svc' },
  ntfy: { ntfy: 'http://svc/2024' },
}

it.each(Object.entries(channels))(
  '%s names the newest of many alerts, and no internal annotation',
  async (_, flags) => {
    const text = JSON.stringify(await send(flags, alertsOf(300)))
    expect(text).toContain('[FIRING] web299.example.org:9100 is down (1 of 300 alerts)')
    expect(text).not.toContain('promhive_check_selectors')
  },
)

it.each(Object.entries(channels))('%s names each of fifty machines', async (_, flags) => {
  const text = JSON.stringify(await send(flags, alertsOf(50)))
  expect(new Set(text.match(/web\d+(?=\.example\.org:9100 is down)/g)).size).toBe(50)
})

it.each(Object.entries(channels))('%s tells an end of data from a recovery', async (_, flags) => {
  const ended = (hasDataEnded: boolean) =>
    alertsOf(1).map((alert) => ({ ...alert, status: 'resolved' as const, hasDataEnded: () => hasDataEnded }))
  const lost = JSON.stringify(await send(flags, ended(true)))
  expect(lost).toContain('[DATA ENDED] web0.example.org:9100 is down')
  expect(lost).not.toMatch(/Resolved at|resolved: web/i)
  const recovered = JSON.stringify(await send(flags, ended(false)))
  expect(recovered).toContain('[RESOLVED] web0.example.org:9100 is down')
  expect(recovered).not.toMatch(/data ended/i)
})

it.each(Object.entries(channels))('%s tells a removal from a recovery', async (_, flags) => {
  const removed = alertsOf(1).map((alert) => ({
    ...alert,
    status: 'resolved' as const,
    annotations: ['promhive_removed', 'target', ...alert.annotations],
  }))
  const text = JSON.stringify(await send(flags, removed))
  expect(text).toContain('[REMOVED] web0.example.org:9100 is down')
  expect(text).not.toMatch(/Resolved|resolved: web|[dD]ata ended/)
})

const resolved = (alert, more = {}) => ({ ...alert, status: 'resolved' as const, ...more })

it.each(Object.entries(channels))('%s lists what fires before what is resolved', async (_, flags) => {
  const [first, second] = alertsOf(2)
  const text = JSON.stringify(await send(flags, [resolved(first), second!]))
  expect(text).toMatch(/web1.example.org:9100 is down.*web0.example.org:9100 is down/)
  expect(text).not.toMatch(/resolved: web0[^"]*firing: web1/)
})

it.each(Object.entries(channels))('%s reads as if a repeated resolution were absent', async (_, flags) => {
  const repeated = resolved(alertsOf(2, '/old')[1], { isRepeatedResolution: true })
  const contentOf = async (alerts) => {
    const { mail, json } = await send(flags, alerts)
    return json ?? [mail.subject, mail.headers, mail.text, mail.html]
  }
  const [one] = alertsOf(2)
  for (const alerts of [[one], [resolved(one)], [...alertsOf(2), resolved(one)]])
    expect(await contentOf([repeated, ...alerts])).toEqual(await contentOf(alerts))

  const shortened = JSON.stringify(await contentOf([repeated, ...alertsOf(300)]))
  expect(shortened).toContain('web1.example.org:9100 is down')
  expect(shortened).not.toContain('/old')
})

it('keeps a repeated resolution in the JSON of a webhook', async () => {
  const [one, other] = alertsOf(2)
  const bodyWith = async (more) => (await send({ webhook: 'http://svc/' }, [resolved(one, more), other!])).json
  expect(await bodyWith({ isRepeatedResolution: true })).toEqual(await bodyWith({}))
})

it('begins the mail with the fault, and links to the alert and its runbook', async () => {
  const { mail } = await send(channels.email, alertsOf(1))
  const url = 'http://am/alert?alertname=Down&instance=web0.example.org%3A9100&severity=critical&__at=1767324600000'
  expect(mail.text.trimEnd().split('\n')).toEqual([
    'web0.example.org:9100 is down',
    'Firing since 2 Jan 03:30 UTC',
    'Call the provider',
    `Alert: ${url}`,
    'Runbook: http://am/manual?page=down',
    'Labels: alertname=Down, instance=web0.example.org:9100, severity=critical',
  ])
  expect(mail.html.replace(/<[^>]*>/g, '').trim()).toMatch(/^web0.example.org:9100 is down\n/)
  expect(mail.html.match(/(?<=href=")[^"]*/g)).toEqual([url.replaceAll('&', '&amp;'), 'http://am/manual?page=down'])
})

it.each([
  ['email', 'href=\\"http://am/dashboard?uid=redis&amp;var-instance=a\\">Dashboard</a>'],
  ['slack', 'is down · <http://am/dashboard?uid=redis&amp;var-instance=a|Dashboard>'],
  ['discord', '[Dashboard](http://am/dashboard?uid=redis&var-instance=a)'],
  ['teams', '[Dashboard](http://am/dashboard?uid=redis&var-instance=a)'],
  ['telegram', 'Dashboard: http://am/dashboard?uid=redis&var-instance=a'],
] as const)('%s links to the dashboard of an alert', async (kind, link) => {
  const annotations = ['dashboard_url', 'http://am/dashboard?uid=redis&var-instance=a', 'summary', 'Redis is down']
  const { mail, json } = await send(channels[kind], [{ ...alertsOf(1)[0]!, annotations }])
  expect(JSON.stringify(mail ?? json)).toContain(link)
  expect(JSON.stringify(mail ?? json)).not.toContain('dashboard_url')
})

it('shows the markup of a label as text', async () => {
  const alerts = alertsOf(2, markup)
  expect((await send(channels.email, alerts)).mail.html).not.toContain('<b>')
  expect((await send(channels.discord, alerts)).json.embeds[0].description).toContain(
    String.raw`\<b>&"x"\</b> \[a](http://b) \*c\* \_d\_ node_exporter`,
  )
  const { json } = await send(channels.telegram, alerts)
  expect([json.parse_mode, json.text]).toEqual([undefined, expect.stringContaining(markup)])
})

it.each([1, 50, 500])('keeps %d alerts with long labels within the limits of ntfy and Telegram', async (count) => {
  for (const extra of [markup, '<'.repeat(900), '🔥'.repeat(900)]) {
    const { request, json } = await send(channels.ntfy, alertsOf(count, extra))
    expect(request.line).toBe('POST http://svc/')
    expect(json).toMatchObject({ topic: '2024', priority: 4, message: expect.stringContaining('web0') })
    expect(Buffer.byteLength(json.message)).toBeLessThanOrEqual(4096)
    expect(Buffer.byteLength(request.body)).toBeLessThanOrEqual(8192)

    const { text } = (await send(channels.telegram, alertsOf(count, extra))).json
    expect(text).toContain(`[FIRING] web${count - 1}.`)
    expect(text.length).toBeLessThanOrEqual(4096)
  }
})
