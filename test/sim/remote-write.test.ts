// Remote write from a storage on a simulated disk to a receiver on a simulated network, in virtual time: whatever the
// receiver does and wherever the program ends, every sample comes, in order, and none twice where it was answered.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { variants } from '../support/long-tests.ts'
import { Life } from '../support/storage/sender-life.ts'

describe('remote write', () => {
  it('everything comes once, in order', async () => {
    const life = new Life()
    await life.start()
    await life.live(30)
    await life.stop()
    await life.start()
    await life.live(30)
    await life.world.clock.advance(10_000)
    expect(life.received.samples.length).toBe(1200)
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    expect(life.errors).toEqual([])
    await life.stop()
  })

  const minute = 60_000
  const troubles: [what: string, options: string, answer: (nth: number, sinceMs: number) => object][] = [
    ['every other answer is a 500', '', (nth) => ({ status: nth % 2 === 0 ? 500 : 204 })],
    [
      '429 with Retry-After',
      ', queue_config: {retry_on_http_429: true}',
      (_, sinceMs) => (sinceMs < minute ? { status: 429, headers: { 'retry-after': '20' } } : { status: 204 }),
    ],
    ['half a minute for an answer', ', remote_timeout: 1m', () => ({ status: 204, delayMs: minute / 2 })],
    ['away for ten minutes', '', (_, sinceMs) => ({ status: sinceMs < 10 * minute ? 503 : 204 })],
    [
      'version 2',
      ', protobuf_message: io.prometheus.write.v2.Request',
      (nth) => ({ status: nth % 3 === 0 ? 500 : 204 }),
    ],
    [
      'many lanes',
      ', queue_config: {min_shards: 7, max_samples_per_send: 3, capacity: 20}',
      (nth) => ({ status: nth % 5 === 0 ? 500 : 204 }),
    ],
  ]
  it.each(troubles)('%s', async (_, options, answer) => {
    const life = new Life()
    await life.start(options)
    const since = life.world.clock.nowMs()
    life.answer = () => answer(life.requests, life.world.clock.nowMs() - since) as ReturnType<Life['answer']>
    await life.live(40)
    await life.world.clock.advance(12 * minute)
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    expect(await life.metric('samples_pending')).toBe(0)
    expect(await life.metric('samples_total')).toBe(800)
    await life.stop()
  })

  const names = [['', ', name: a'], [', name: a', ', name: b, remote_timeout: 9s'], [', name: a', '']] // prettier-ignore
  it.each(names.flatMap((change) => ['reload', 'restart'].map((how) => [...change, how])))(
    'a backlog outlasts a change from "%s" to "%s" by %s',
    async (before, after, how) => {
      const life = new Life()
      await life.start(before)
      life.answer = () => ({ status: 503 })
      await life.live(20)
      await (how === 'reload' ? life.apply(after) : life.stop().then(() => life.start(after)))
      await life.live(10)
      life.answer = () => ({ status: 204 })
      await life.world.clock.advance(minute)
      expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
      expect(await life.droppedBacklogs()).toEqual({})
      await life.stop()
    },
  )

  it.each([
    ['reload', 503, { removed: 1 }],
    ['restart', 503, { removed: 1 }],
    ['reload', 204, {}],
    ['restart', 204, {}],
  ])('a section that is removed by %s after status %d counts as %j', async (how, status, counts) => {
    const life = new Life()
    await life.start()
    life.answer = () => ({ status })
    await life.live(20)
    await (how === 'reload' ? life.apply(null) : life.stop().then(() => life.start(null)))
    expect(await life.droppedBacklogs()).toEqual(counts)
    expect(life.warnings.filter((text) => text.includes('given up'))).toHaveLength(counts.removed ?? 0)
    await life.stop()
  })

  it('a request that is refused is given up, and the next ones come', async () => {
    const life = new Life()
    await life.start()
    life.answer = () => ({ status: life.requests === 2 ? 400 : 204 })
    await life.live(30)
    await life.world.clock.advance(10_000)
    const lost = await life.metric('samples_failed_total')
    expect(lost).toBeGreaterThan(0)
    expect(life.received.samples.length).toBe(600 - lost)
    expect(life.errors).toEqual([expect.stringMatching(/non-recoverable error.*HTTP status 400/)])
    await life.stop()
  })

  it.each([401, 403, 404, 405])('an agent keeps its samples after status %d, also across a restart', async (status) => {
    const life = new Life()
    life.isAgent = true
    await life.start(', metadata_config: {send: false}')
    life.answer = () => ({ status })
    await life.live(60)
    expect(await life.metric('denied', 'promhive_remote_write')).toBe(1)
    expect(life.errors).toEqual([expect.stringMatching(`denies requests.*HTTP status ${status}`)])
    // One attempt for each `max_backoff`
    expect(life.requests).toBeLessThanOrEqual(60 / 5)

    await life.stop()
    await life.start()
    await life.live(20)
    life.answer = () => ({ status: 204 })
    await life.world.clock.advance(minute)
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    expect(await life.metric('denied', 'promhive_remote_write')).toBe(0)
    expect(await life.metric('samples_failed_total')).toBe(0)
    await life.stop()
  })

  it.each([
    ['a server', false, 401],
    ['an agent', true, 400],
  ])('%s drops samples as Prometheus does', async (_, isAgent, status) => {
    const life = new Life()
    life.isAgent = isAgent
    await life.start()
    life.answer = () => ({ status })
    await life.live(10)
    await life.world.clock.advance(10_000)
    expect(await life.metric('samples_failed_total')).toBe(200)
    expect(await life.metric('denied', 'promhive_remote_write')).toBe(0)
    await life.stop()
  })

  it('a request that is refused in parts is logged once', async () => {
    const life = new Life(1, { outOfOrderTimeWindowMs: 600_000 })
    await life.start()
    await life.live(1)
    await life.world.clock.advance(10_000)
    life.answer = () => ({ status: 400 })
    await life.live(1, 60_000)
    await life.world.clock.advance(10_000)
    expect(life.requests).toBeGreaterThan(20)
    expect(life.errors).toEqual([expect.stringMatching(/non-recoverable error.*"count":20,.*HTTP status 400/)])
    expect(await life.metric('samples_failed_total')).toBe(20)
    await life.stop()
  })

  it.each(variants([1, 2, 3, 4, 5, 6], 2))(
    'the power fails again and again, seed %i: nothing is lost',
    async (seed) => {
      const rng = seededRng(seed)
      const life = new Life(seed)
      life.isStrict = life.addsRejected = true
      const options = `, queue_config: {min_shards: ${1 + rng.below(4)}, max_samples_per_send: ${5 + rng.below(40)}, batch_send_deadline: 2s}`
      for (let lives = 0; lives < 5; lives++) {
        await life.start(options)
        const isAway = rng.chance(0.3)
        life.answer = () => ({ status: isAway || rng.chance(0.2) ? 503 : 204, delayMs: rng.below(1_500) })
        await life.live(3 + rng.below(12))
        await life.world.clock.advance(rng.below(3_000))
        life.world.crash()
      }
      life.answer = () => ({ status: 204 })
      await life.start(options)
      await life.world.clock.advance(60_000)
      expect(life.errors).toEqual([])
      expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
      await life.stop()
    },
  )

  it('a backlog that outlasts snapshots and restarts has no rejected sample, and its decisions go with the log', async () => {
    const life = new Life(1, { holdLog: true })
    const files = () => life.world.files().filter((path) => path.includes('decisions-'))
    life.addsRejected = true
    life.answer = () => ({ status: 503 })
    for (const end of ['stop', 'crash', 'stop']) {
      await life.start()
      await life.live(20)
      if (end === 'stop') await life.stop()
      else life.world.crash()
    }
    const kept = files()
    life.answer = () => ({ status: 204 })
    await life.start()
    for (let i = 0; i < 3; i++) await life.live(10).then(() => life.world.clock.advance(5 * minute))
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    expect(kept.length).toBeGreaterThan(3)
    expect(files().filter((path) => kept.includes(path))).toEqual([])
    await life.stop()
  })

  it('a disk that takes nothing more: what is in the log is sent', async () => {
    const life = new Life()
    life.world.disk.failing = (verb, path) =>
      verb !== 'read' && path.includes('remote-write') ? 'no space left on device' : null
    await life.start()
    await life.live(20)
    await life.world.clock.advance(10_000)
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    expect(life.errors[0]).toMatch(/cannot write down/)
    await life.stop()
  })

  it('configured while it runs, when the log no longer has the announcements', async () => {
    const life = new Life()
    await life.start(null)
    await life.live(600)
    expect(life.logFirst).toBeGreaterThan(1)
    await life.apply('')
    await life.live(10)
    await life.world.clock.advance(10_000)
    expect(life.received.samples.toSorted()).toEqual(life.appended.slice(-200).toSorted())
    await life.stop()
  })

  it('metadata goes out by itself', async () => {
    const life = new Life()
    await life.start(
      ', metadata_config: {send_interval: 10s, max_samples_per_send: 1}, queue_config: {capacity: 1, min_backoff: 0s}',
    )
    life.answer = () => ({ status: life.requests < 3 ? 500 : 204 })
    await life.live(35)
    expect([await life.metric('metadata_total'), await life.metric('metadata_retried_total')]).toEqual([
      3,
      expect.any(Number),
    ])
    await life.stop()
    expect(life.received.samples.length).toBe(700)
  })

  it('stateless: from the first sample on, every series says its type', async () => {
    const life = new Life()
    const types = new Set()
    life.answer = (headers) => (types.add(headers['content-type']), { status: 204 })
    await life.start(', protobuf_message: io.prometheus.write.v2.Request, mode: stateless')
    await life.live(20)
    await life.world.clock.advance(10_000)
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    expect([...types]).toEqual(['application/x-protobuf;proto=io.prometheus.write.v2.Request;mode=stateless'])
    // a type and a help text
    expect([await life.metric('samples_metadata_total'), await life.metric('samples_total')]).toEqual([800, 400])
    expect(await life.metric('samples_dropped_total')).toBe(0)
    await life.stop()
  })

  it('changed while it runs: the endpoint goes on from where it was', async () => {
    const life = new Life()
    await life.start()
    await life.live(12)
    life.answer = () => ({ status: 503 })
    await life.live(12)
    await life.apply(', queue_config: {max_shards: 3, min_shards: 3}')
    await life.live(12)
    life.answer = () => ({ status: 204 })
    await life.world.clock.advance(20_000)
    expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
    // one that is new begins with what comes now, though its series are older
    await life.apply(', name: other')
    const before = life.received.samples.length
    await life.live(5)
    await life.world.clock.advance(10_000)
    expect(life.received.samples.length).toBe(before + 100)
    await life.stop()
  })

  it('away for too long: the oldest samples are given up, and the log does not grow for ever', async () => {
    const life = new Life()
    life.bounds = { bytesMax: 200_000, ageMsMax: 86_400_000, newBaseBytes: 40_000 }
    await life.start()
    life.answer = () => ({ status: 503 })
    await life.live(900)
    expect(life.logBytes).toBeLessThan(280_000)
    life.answer = () => ({ status: 204 })
    await life.world.clock.advance(60_000)
    expect(life.errors.filter((error) => /could not be sent are given up/.test(error)).length).toBeGreaterThan(0)
    expect(Object.keys(await life.droppedBacklogs())).toEqual(['limit'])
    const came = life.received.samples.length
    expect(came).toBeGreaterThan(2_000)
    expect(came).toBeLessThan(18_000)
    const appended = life.bySeries(life.appended)
    for (const [series, lines] of Object.entries(life.bySeries(life.received.samples)))
      expect(lines).toEqual(appended[series]!.slice(-lines.length))
    await life.stop()
  })
})
