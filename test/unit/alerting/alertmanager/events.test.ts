// What the event recorder writes, and where.
import { expect, it } from 'vitest'
import { EventRecorder } from '../../../../src/alerting/alertmanager/events/recorder.ts'
import { recordedSilences } from '../../../../src/alerting/alertmanager/events/recorded-silences.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { noEventOutputs, type WebhookOutputOptions } from '../../../../src/alerting/alertmanager/events/output.ts'
import { defaultHttpClientOptions } from '../../../../src/core/model/http-options.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import type { Clock } from '../../../../src/core/ports/clock.ts'
import { simulatedRandom } from '../../../../src/core/ports/simulated/random.ts'
import { paging, peer } from '../../../support/alertmanager/paging.ts'
import { serviceWorld, type ServiceAnswer } from '../../../support/alertmanager/receiver.ts'
import { draft, openSilences } from '../../../support/alertmanager/shared-state.ts'

function recorder(clock: Clock, http = serviceWorld([{ status: 200 }], []).parts.http, openErrors = []) {
  const [files, printed, metrics]: [string[][], string[], MetricsRegistry] = [[], [], new MetricsRegistry()]
  const events = new EventRecorder({
    clock,
    random: simulatedRandom(1),
    logger: silentLogger,
    metrics,
    http,
    openKafka: () => expect.unreachable(),
    openFile: () => {
      if (openErrors.length > 0) throw openErrors.shift()
      const lines: string[] = []
      files.push(lines)
      return { write: (line) => void lines.push(line), close: () => Promise.resolve() }
    },
    print: (text) => void printed.push(text),
    instance: 'am-1',
    position: () => 0,
  })
  return { events, files, printed, metrics }
}
const kindOf = (line: string): string => Object.keys((JSON.parse(line) as { data: object }).data)[0]!

it('opens its outputs when a shortage has passed', async () => {
  const { clock } = paging()
  const { events, files } = recorder(clock, undefined, [
    Object.assign(new Error('too many open files'), { code: 'EMFILE' }),
  ])
  events.apply({ ...noEventOutputs, files: [{ name: '', path: 'events' }] })
  expect(files).toHaveLength(0)
  await clock.advance(10_000)
  expect(files).toHaveLength(1)
})

it('tells the life of an alert, as protobuf writes JSON', async () => {
  const world = paging()
  const { events, printed } = recorder(world.clock)
  events.apply({ ...noEventOutputs, stdouts: [''] })
  const { post } = peer(world, { events })
  post('Down', { host: 'a' })
  await world.clock.advance(40_000)
  post('Down', { host: 'a' }, { startsIn: -40, endsIn: 0 })
  await world.clock.advance(400_000)
  expect(printed.map(kindOf)).toEqual(['alertGrouped', 'notification', 'notification', 'alertResolved'])
  const { data, ...rest } = JSON.parse(printed[1]!) as { data: { notification: object } }
  expect(rest).toEqual({ '@timestamp': '1970-01-12T13:47:10Z', instance: 'am-1' })
  const fingerprint = expect.stringMatching(/^\d{15,20}$/) as string
  const labels = { alertname: 'Down', host: 'a' }
  const startsAt = '1970-01-12T13:46:40Z'
  const endsAt = '1970-01-12T14:46:40Z'
  expect(data.notification).toEqual({
    alerts: [{ fingerprint, details: { fingerprint, name: 'Down', labels, startsAt, endsAt } }],
    firingAlerts: [{ fingerprint }],
    groupInfo: {
      groupKey: '{}:{alertname="Down"}',
      groupLabels: { alertname: 'Down' },
      groupId: expect.stringMatching(/^[0-9a-f]{64}$/) as string,
      receiverName: 'team',
      groupUuid: expect.stringMatching(/^[0-9a-f-]{36}$/) as string,
    },
    repeatInterval: '14400s',
    reason: 'NOTIFY_REASON_FIRST_NOTIFICATION',
    flushId: '1',
    integration: { name: 'webhook' },
  })
})

it('tells of silences, and of alerts they keep quiet', async () => {
  const world = paging()
  const { events, printed } = recorder(world.clock)
  events.apply({ ...noEventOutputs, stdouts: [''] })
  const store = openSilences(world.clock, {})
  const silences = recordedSilences(store, events)
  const id = await silences.set(draft(world.clock, { matcherSets: [[equals('alertname', 'Down')]] }))
  await silences.set(draft(world.clock, { id, matcherSets: [[equals('alertname', 'Down')]], comment: 'longer' }))
  const { post } = peer(world, { events, silences: () => [...store.all()] })
  post('Down')
  await world.clock.advance(31_000)
  expect(printed.map(kindOf)).toEqual(['silenceCreated', 'silenceUpdated', 'alertGrouped', 'silenceMutedAlert'])
  expect(JSON.parse(printed[3]!)).toMatchObject({
    data: {
      silenceMutedAlert: {
        silence: { id, comment: 'longer', matchers: [{ type: 'TYPE_EQUAL', rendered: 'alertname="Down"' }] },
      },
    },
  })
  await store.close()
})

it('follows a file that is moved away, in order', async () => {
  const { clock } = paging()
  const { events, files } = recorder(clock)
  events.apply({ ...noEventOutputs, files: [{ name: '', path: '/events' }] })
  const say = (word: string): void => events.record({ [word]: {} })
  say('one')
  await clock.advance(1_500)
  say('two')
  say('three')
  await clock.advance(1)
  say('four')
  expect(files.map((lines) => lines.map(kindOf))).toEqual([['one'], ['two', 'three', 'four']])
})

it.each<
  [
    what: string,
    batch: WebhookOutputOptions['batch'],
    answers: readonly ServiceAnswer[],
    bodies: readonly string[],
    lost: number,
  ]
>([
  ['each by itself', null, [{ status: 200 }], ['a', 'b', 'c'], 0],
  ['again where it fails', null, [{ status: 500 }, { status: 204 }], ['a', 'a', 'b', 'c'], 0],
  ['not for ever', null, [{ status: 500 }], ['a', 'a', 'b', 'b', 'c', 'c'], 3],
  ['as lists', { eventsMax: 2, bytesMax: 1 << 20, waitMs: 100 }, [{ status: 200 }], ['[a b]', '[c]'], 0],
])('sends events to a web server: %s', async (_, batch, answers, bodies, lost) => {
  const { clock, requests, parts } = serviceWorld(answers, ['hook'])
  const { events, metrics } = recorder(clock, parts.http)
  const webhook = {
    name: 'audit',
    url: 'http://hook/?key=1',
    http: defaultHttpClientOptions,
    timeoutMs: 1000,
    workers: 1,
    attemptsMax: 2,
    retryMs: 50,
    batch,
  }
  events.apply({ ...noEventOutputs, webhooks: [webhook] })
  for (const name of ['a', 'b', 'c']) events.record({ [name]: {} })
  await clock.advance(2_000)
  const said = requests.map(({ body }) => JSON.parse(body) as object)
  const nameIn = (event: object): string => kindOf(JSON.stringify(event))
  expect(said.map((body) => (Array.isArray(body) ? `[${body.map(nameIn).join(' ')}]` : nameIn(body)))).toEqual(bodies)
  const drops = metrics.families().find(({ name }) => name === 'alertmanager_event_output_drops_total')!
  expect(drops.samples.map(({ labels, value }) => [labels[1], value])).toEqual(
    lost === 0 ? [] : [['webhook:audit', lost]],
  )
})

it.each([
  ['x', 1],
  ['警', 2],
])('the size of a batch is counted in bytes: %s', async (character, count) => {
  const { clock, requests, parts } = serviceWorld([{ status: 200 }], ['svc'])
  const { events } = recorder(clock, parts.http)
  const batch = { eventsMax: 10, bytesMax: 4_000, waitMs: 100 }
  const sending = { timeoutMs: 1_000, workers: 1, attemptsMax: 1, retryMs: 1, batch }
  events.apply({
    ...noEventOutputs,
    webhooks: [{ name: '', url: 'http://svc/', http: defaultHttpClientOptions, ...sending }],
  })
  for (let i = 0; i < 2; i++) events.record({ note: character.repeat(1_000) })
  await clock.advance(2_000)
  expect(requests).toHaveLength(count)
})

it('a batch may be larger than the usual queue', async () => {
  const { clock, requests, parts } = serviceWorld([{ status: 200 }], ['svc'])
  const { events } = recorder(clock, parts.http)
  const sending = {
    timeoutMs: 1_000,
    workers: 1,
    attemptsMax: 1,
    retryMs: 1,
    batch: { eventsMax: 1_030, bytesMax: 1 << 20, waitMs: 100 },
  }
  events.apply({
    ...noEventOutputs,
    webhooks: [{ name: '', url: 'http://svc/', http: defaultHttpClientOptions, ...sending }],
  })
  for (let i = 0; i < 1_040; i++) events.record({ note: {} })
  await clock.advance(2_000)
  expect(requests.map(({ body }) => JSON.parse(body).length)).toEqual([1_030, 10])
})

it.each([0, 1])('peer %i reports a silenced alert once per flush', async (position) => {
  const world = paging()
  const { events, printed } = recorder(world.clock)
  events.apply({ ...noEventOutputs, stdouts: [''] })
  const silence = {
    id: 's',
    matcherSets: [],
    startsAtMs: 0,
    endsAtMs: 2e12,
    updatedAtMs: 0,
    createdBy: '',
    comment: '',
    annotations: {},
  }
  const { post } = peer(world, { events, position, silences: (labels) => (labels.includes('b') ? [] : [silence]) })
  for (const host of ['a', 'b']) post('Down', { host })
  await world.clock.advance(60_000)
  expect(printed.map(kindOf)).toEqual(['alertGrouped', 'alertGrouped', 'silenceMutedAlert', 'notification'])
})

it('counts unnamed webhooks on one host separately, without showing their paths', () => {
  const { clock, parts } = serviceWorld([{ status: 200 }], ['a', 'b'])
  const { events, metrics } = recorder(clock, parts.http)
  const common = {
    name: '',
    http: defaultHttpClientOptions,
    timeoutMs: 1000,
    workers: 1,
    attemptsMax: 1,
    retryMs: 50,
    batch: null,
  }
  events.apply({
    ...noEventOutputs,
    webhooks: ['http://a/x', 'http://b/x', 'http://me:pw@a/y'].map((url) => ({ ...common, url })),
  })
  events.record({ one: {} })
  const { samples } = metrics.families().find(({ name }) => name === 'alertmanager_events_recorded_total')!
  expect(samples.map(({ labels }) => labels[3]).sort()).toEqual([
    'webhook:http://a',
    'webhook:http://a#2',
    'webhook:http://b',
  ])
})
