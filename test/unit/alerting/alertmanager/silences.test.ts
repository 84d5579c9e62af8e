import { expect, it } from 'vitest'
import { loggedSilences } from '../../../../src/alerting/alertmanager/logged-silences.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { equals, type Matcher } from '../../../../src/core/model/matcher.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { isLong } from '../../../support/long-tests.ts'
import { draft, hourMs, openSilences } from '../../../support/alertmanager/shared-state.ts'

const startMs = Date.parse('2026-01-01T00:00:00Z')
const down = labelsFromObject({ alertname: 'Down', job: 'api' })

it('a silence is listed, matches, and ends when told to', async () => {
  const clock = simulatedClock(startMs)
  const silences = openSilences(clock)
  const id = await silences.set(draft(clock, { comment: 'why', annotations: { ticket: '7' } }))
  expect(id).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/)
  expect(silences.get(id)).toMatchObject({
    id,
    comment: 'why',
    startsAtMs: startMs,
    endsAtMs: startMs + hourMs,
    annotations: { ticket: '7' },
  })
  expect(silences.matching(down).map((silence) => silence.id)).toEqual([id])
  expect(silences.matching(labelsFromObject({ alertname: 'Up' }))).toEqual([])
  await silences.expire(id)
  await silences.expire(id)
  expect(silences.matching(down)).toEqual([])
  expect(silences.count()).toEqual({ active: 0, pending: 0, expired: 1 })
  await clock.advance(121 * hourMs)
  expect([silences.get(id), [...silences.all()]]).toEqual([null, []])
  await expect(silences.expire(id)).rejects.toMatchObject({ code: 'NOT_FOUND' })
})

it('it is changed in place where no past is rewritten, else replaced', async () => {
  const clock = simulatedClock(startMs)
  const silences = openSilences(clock)
  const id = await silences.set(draft(clock))
  await clock.advance(60_000)
  // the start comes back without its fraction
  const longer = draft(clock, { id, startsAtMs: startMs + 400, endsAtMs: startMs + 2 * hourMs })
  expect(await silences.set(longer)).toBe(id)
  const replaced = await silences.set({ ...longer, matcherSets: [[equals('alertname', 'Other')]] })
  expect(replaced).not.toBe(id)
  expect([silences.get(id)!.endsAtMs, silences.get(replaced)!.startsAtMs]).toEqual([startMs + 60_000, startMs + 60_000])
  // an ended one is history: it is begun anew
  const again = await silences.set({ ...longer, id, startsAtMs: startMs })
  expect([again === id, silences.get(id)!.endsAtMs]).toEqual([false, startMs + 60_000])
  const later = await silences.set(draft(clock, { startsAtMs: startMs + hourMs, endsAtMs: startMs + 2 * hourMs }))
  expect(
    await silences.set(draft(clock, { id: later, startsAtMs: startMs + hourMs / 2, endsAtMs: startMs + hourMs })),
  ).toBe(later)
  expect(silences.count()).toEqual({ active: 2, pending: 1, expired: 1 })
  await silences.expire(later)
  expect(silences.get(later)).toMatchObject({ startsAtMs: startMs + 60_000, endsAtMs: startMs + 60_000 })
})

it('refuses in Alertmanager’s words', async () => {
  const clock = simulatedClock(startMs)
  const silences = openSilences(clock, { silencesMax: 1, silenceBytesMax: 300 })
  const matcher = (name: string, kind: Matcher['kind'], value: string): { matcherSets: Matcher[][] } => ({
    matcherSets: [[{ name, kind, value }]],
  })
  const refused = async (more: Parameters<typeof draft>[1]): Promise<string> =>
    silences.set(draft(clock, more)).then(
      () => 'taken',
      ({ code, message }: { code: string; message: string }) => `${code}: ${message}`,
    )
  expect(await refused({ matcherSets: [] })).toBe('BAD_REQUEST: invalid silence: at least one matcher set required')
  expect(await refused(matcher('', '=', 'a'))).toBe(
    'BAD_REQUEST: invalid silence: invalid label matcher 0 in set 0: invalid label name ""',
  )
  expect(await refused(matcher('a', '=~', '('))).toMatch(
    /invalid regular expression "\(": error parsing regexp: missing closing \)/,
  )
  expect(await refused(matcher('a', '=~', 'x?'))).toBe(
    'BAD_REQUEST: invalid silence: matcher set 0: at least one matcher must not match the empty string',
  )
  expect(await refused({ endsAtMs: startMs - 1 })).toBe(
    'BAD_REQUEST: invalid silence: end time must not be before start time',
  )
  expect(await refused({ comment: 'x'.repeat(300) })).toMatch(
    /^BAD_REQUEST: silence exceeded maximum size: \d+ bytes \(limit: 300 bytes\)$/,
  )
  expect(await refused({ id: 'nobody' })).toBe('NOT_FOUND: silence not found')
  const both = await Promise.all([refused({}), refused({})])
  expect(both).toEqual(['taken', 'BAD_REQUEST: exceeded maximum number of silences: 1 (limit: 1)'])
})

it.runIf(isLong)(
  'refuses a silence that would make all of them too large, but lets the others be shortened',
  async () => {
    const clock = simulatedClock(startMs)
    const silences = openSilences(clock)
    const id = await silences.set(draft(clock, { comment: 'x'.repeat((64 << 20) - 2_000) }))
    await silences.set(draft(clock))
    await expect(silences.set(draft(clock, { comment: 'x'.repeat(2_000) }))).rejects.toThrow(
      'exceeded their maximum total size',
    )
    expect(await silences.set(draft(clock, { id, comment: 'short' }))).toBe(id)
  },
)

it.runIf(isLong)('keeps the last part of that size for tenants with few silences', async () => {
  const clock = simulatedClock(startMs)
  const silences = openSilences(clock, { tenantLabel: () => 'team' })
  const set = (team, kibibytes) =>
    silences.set(draft(clock, { matcherSets: [[equals('team', team)]], comment: 'x'.repeat(kibibytes << 10) }))
  await set('bank', 62_250)
  await expect(set('bank', 20)).rejects.toThrow('exceeded their maximum total size')
  await set('shop', 650)
  await expect(set('shop', 20)).rejects.toThrow('exceeded their maximum total size')
})

it('finds what a plain walk over all silences finds', async () => {
  const rng = seededRng(7)
  const clock = simulatedClock(startMs)
  const silences = openSilences(clock)
  const pick = <T>(list: readonly T[]): T => list[rng.below(list.length)]!
  const values = ['a', 'b', 'c', 'ab']
  for (let i = 0; i < 200; i++) {
    const set = (): Matcher[] =>
      Array.from({ length: 1 + rng.below(3) }, () => ({ name: pick(['x', 'y', 'z']), kind: pick(['=', '!=', '=~', '!~'] as const), value: pick([...values, 'a|b', 'a.*', '.+']) })) // prettier-ignore
    const id = await silences
      .set(draft(clock, { matcherSets: rng.chance(0.2) ? [set(), set()] : [set()] }))
      .catch(() => '')
    if (id !== '' && rng.chance(0.3)) await silences.expire(id)
  }
  const anchored = (pattern: string): RegExp => new RegExp(`^(?:${pattern})$`)
  const passes = {
    '=': (v: string, p: string) => v === p,
    '!=': (v: string, p: string) => v !== p,
    '=~': (v: string, p: string) => anchored(p).test(v),
    '!~': (v: string, p: string) => !anchored(p).test(v),
  }
  for (let i = 0; i < 100; i++) {
    const labels: Record<string, string> = {}
    for (const name of ['x', 'y', 'z']) if (rng.chance(0.7)) labels[name] = pick(values)
    const expected = [...silences.all()]
      .filter(({ endsAtMs }) => endsAtMs > clock.nowMs())
      .filter(({ matcherSets }) =>
        matcherSets.some((set) => set.every(({ name, kind, value }) => passes[kind](labels[name] ?? '', value))),
      )
    const found = silences.matching(labelsFromObject(labels)).map(({ id }) => id)
    expect(found.toSorted((a, b) => (a < b ? -1 : 1))).toEqual(
      expected.map(({ id }) => id).sort((a, b) => (a < b ? -1 : 1)),
    )
  }
})

it('of two versions the newer wins on every peer, in any order', async () => {
  const clock = simulatedClock(startMs)
  const [a, b, c] = [1, 2, 3].map((seed) => openSilences(clock, { seed })) as [
    ReturnType<typeof openSilences>,
    ReturnType<typeof openSilences>,
    ReturnType<typeof openSilences>,
  ]
  const said: Uint8Array[] = []
  a.broadcast = (data) => void said.push(data)
  const id = await a.set(draft(clock))
  await a.set(draft(clock, { id, startsAtMs: startMs, endsAtMs: startMs + 5 * hourMs }))
  await a.expire(id) // all in one millisecond
  expect(said.length).toBe(3)
  for (const data of said) b.merge(data, true)
  for (const data of said.toReversed()) c.merge(data, true)
  for (const peer of [b, c]) expect(peer.get(id)).toEqual(a.get(id))
  expect(Buffer.from(b.encode())).toEqual(Buffer.from(a.encode()))
})

it('a peer that was away for long does not bring an ended silence back', async () => {
  const clock = simulatedClock(startMs)
  const here = openSilences(clock, { seed: 1 })
  const away = openSilences(clock, { seed: 2 })
  const id = await here.set(draft(clock, { endsAtMs: startMs + 5000 * hourMs }))
  away.merge(here.encode(), false)
  await here.expire(id)
  await clock.advance(2000 * hourMs)
  expect(here.get(id)).toBe(null)
  const said: Uint8Array[] = []
  here.broadcast = (data) => void said.push(data)
  here.merge(away.encode(), true)
  expect(here.matching(down)).toEqual([])
  expect(away.matching(down)).toHaveLength(1)
  for (const data of said) away.merge(data, true)
  expect(away.matching(down)).toEqual([])
  await clock.advance(5000 * hourMs) // by then nobody can have an older version
  expect(here.encode()).toHaveLength(0)
})

it('every acknowledged change outlives a crash, at whatever operation', async () => {
  for (let at = 1; at < 60; at++) {
    const clock = simulatedClock(startMs)
    const disk = simulatedDisk(seededRng(at))
    disk.stopAt(disk.operations + at)
    const known = new Map<string, number>()
    const changes = async (seed: number): Promise<void> => {
      // the store continues in memory when the disk stops, but a machine that has stopped acknowledges nothing
      let isStopped = false
      const silences = openSilences(clock, {
        seed,
        file: { disk, path: '/data/silences', onProblem: () => (isStopped = true) },
      })
      for (let i = 0; i < 6; i++) {
        const id = await silences.set(draft(clock))
        if (isStopped) return
        known.set(id, startMs + hourMs)
        await silences.set(draft(clock, { id, startsAtMs: startMs, endsAtMs: startMs + 2 * hourMs }))
        if (isStopped) return
        known.set(id, startMs + 2 * hourMs)
        if (i === 3) await silences.close()
        if (i === 3) return changes(seed + 1)
      }
    }
    await changes(1)
    disk.crash()
    const after = openSilences(clock, { disk, seed: 1000 + at })
    for (const [id, endsAtMs] of known)
      expect(after.get(id)?.endsAtMs, `stop at ${at}`).toBeGreaterThanOrEqual(endsAtMs)
    await after.close()
    const again = openSilences(clock, { disk })
    expect([...again.all()], `stop at ${at}`).toEqual([...after.all()])
  }
})

it('--log.silences: changes are logged in the words of Alertmanager', async () => {
  const clock = simulatedClock(Date.parse('2026-01-02T03:00:00Z'))
  const lines: string[] = []
  const logger = {
    ...silentLogger,
    info: (fields: object, text: string) => void lines.push(`${text} ${Object.values(fields).slice(1).join(' ')}`),
  }
  const silences = loggedSilences(openSilences(clock), logger, () => clock.nowMs())
  const id = await silences.set(draft(clock))
  await silences.set(draft(clock, { id, endsAtMs: clock.nowMs() + 2 * hourMs, startsAtMs: clock.nowMs() }))
  const other = await silences.set(draft(clock, { id, matcherSets: [[equals('alertname', 'Slow')]] }))
  await silences.expire(other)
  await silences.expire(other)
  expect(lines).toEqual([
    'create silence test  2026-01-02T03:00:00Z 2026-01-02T04:00:00Z alertname=Down',
    'update silence test  2026-01-02T03:00:00Z 2026-01-02T05:00:00Z alertname=Down',
    'expire silence test  2026-01-02T03:00:00Z 2026-01-02T03:00:00Z alertname=Down',
    'create silence test  2026-01-02T03:00:00Z 2026-01-02T04:00:00Z alertname=Slow',
    'expire silence test  2026-01-02T03:00:00Z 2026-01-02T03:00:00Z alertname=Slow',
  ])
})

it.each([-1000, 0])('a silence of 4 MiB and %i bytes survives a restart, and so do later ones', async (more) => {
  const clock = simulatedClock(startMs)
  const disk = simulatedDisk(seededRng(1))
  const silences = openSilences(clock, { disk })
  const ids = [
    await silences.set(draft(clock, { comment: 'x'.repeat((4 << 20) + more) })),
    await silences.set(draft(clock)),
  ]
  expect(Array.from(openSilences(clock, { disk }).all(), ({ id }) => id)).toEqual(ids)
})

it('concurrent changes of a silence take effect in their order', async () => {
  const clock = simulatedClock(startMs)
  const silences = openSilences(clock, { disk: simulatedDisk(seededRng(1)) })
  const id = await silences.set(draft(clock))
  await clock.advance(60_000)
  await Promise.all([silences.set(draft(clock, { id, startsAtMs: startMs, comment: 'edited' })), silences.expire(id)])
  expect(silences.get(id)).toMatchObject({ comment: 'edited', endsAtMs: clock.nowMs() })
})

it('a matcher for an empty value silences alerts that lack the label', async () => {
  const clock = simulatedClock(startMs)
  const silences = openSilences(clock)
  await silences.set(draft(clock, { matcherSets: [[equals('team', ''), equals('alertname', 'Down')]] }))
  expect(silences.matching(down)).toHaveLength(1)
})

it.each([
  { name: 'creations', isEdit: false },
  { name: 'edits', isEdit: true },
])('concurrent $name share the limit of the total size', async ({ isEdit }) => {
  const clock = simulatedClock(startMs)
  const silences = openSilences(clock, { disk: simulatedDisk(seededRng(1)), memoryBytesMax: 130_000 })
  const ids: string[] = []
  for (let i = 0; i < 3; i++) ids.push(isEdit ? await silences.set(draft(clock)) : '')

  // Each takes a little over 50,000 bytes of memory
  const large = ids.map((id) => draft(clock, { id, comment: 'x'.repeat(10_000) }))
  const results = await Promise.allSettled(large.map((one) => silences.set(one)))
  expect(results).toMatchObject([{ status: 'fulfilled' }, { status: 'fulfilled' }, { reason: { code: 'BAD_REQUEST' } }])

  await silences.set(draft(clock))
  expect(silences.count().active).toBe(isEdit ? 4 : 3)
})
