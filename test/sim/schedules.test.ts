// Schedules run for a year on three peers and a stock one. Peers are partitioned, crash, stay down for weeks and come
// back from old backups, while users add, skip and end schedules, and edit their silences on the stock peer.
//
// The model knows no cron and no silences. It has the windows by the rule for summer time in Berlin, and a set of facts
// for each peer. A peer must not mute outside a window, or if it has heard of a skip or of the end. It must mute in all
// other windows of a schedule of which it has heard, unless somebody has skipped or ended it elsewhere.
import { expect, it } from 'vitest'
import { parseOccurrenceId } from '../../protocols/http/schedules.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { promisesOnly, simulatedClock } from '../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { dayMs, openSchedulingPeer, scheduleDraft, StockSilences } from '../support/alertmanager/schedules.ts'
import { hourMs } from '../support/alertmanager/shared-state.ts'
import { isLong } from '../support/long-tests.ts'

const yearStartMs = Date.UTC(2027, 0, 1)
const summerStartMs = Date.UTC(2027, 2, 28, 1)
const summerEndMs = Date.UTC(2027, 9, 31, 1)
const stepMs = hourMs / 2

const kinds = [
  { cron: '30 2 * * *', hour: 2.5, hours: 1, isDay: () => true },
  { cron: '0 2 * * SUN', hour: 2, hours: 2, isDay: (day: Date) => day.getUTCDay() === 0 },
  { cron: '0 22 * * MON-FRI', hour: 22, hours: 8, isDay: (day: Date) => day.getUTCDay() % 6 !== 0 },
  { cron: '0 0 1 * *', hour: 0, hours: 48, isDay: (day: Date) => day.getUTCDate() === 1 },
]

/** The first moment at which clocks in Berlin show this time or a later one. */
function berlinMs(wallMs: number): number {
  const isWinter = wallMs - hourMs < summerStartMs || wallMs - 2 * hourMs >= summerEndMs
  return isWinter ? wallMs - hourMs : Math.max(summerStartMs, wallMs - 2 * hourMs)
}

function startsOf({ hour, isDay }): number[] {
  const days = Array.from({ length: 430 }, (_, i) => new Date(yearStartMs + i * dayMs))
  return days.filter(isDay).map((day) => berlinMs(day.getTime() + hour * hourMs))
}

class World {
  readonly clock = simulatedClock(yearStartMs, promisesOnly())
  readonly stock = { side: 0, facts: new Set<string>(), running: null }
  readonly own
  /** The model's schedules. Each mutes an instance of its own. */
  readonly schedules = []
  /** All that has happened anywhere. */
  readonly facts = new Set<string>()
  readonly counts = { muted: 0, skipped: 0, ended: 0, restores: 0, longDowntimes: 0, edits: 0 }
  readonly #rng
  #messages = []

  constructor(seed: number) {
    const rng = (this.#rng = seededRng(seed))
    this.own = [0, 1, 2].map(() => ({ side: 0, facts: new Set(), disk: simulatedDisk(rng.fork()), running: null }))
    const silences = new StockSilences(this.clock)
    silences.broadcast = (data) => this.#messages.push({ from: this.stock, data })
    this.stock.running = { silences, mutes: (instance) => silences.mutes(instance) }
  }

  #pick = (items) => items[this.#rng.below(items.length)]
  #unended = () => this.schedules.filter(({ id }) => !this.facts.has(`ended ${id}`))
  #up = () => [...this.own, this.stock].filter(({ running }) => running !== null)
  #reachedBy = (from) => this.#up().filter((peer) => peer !== from && peer.side === from.side)

  async start(peer): Promise<void> {
    const intervals = { maintenanceMs: 12 * hourMs, checkEveryMs: dayMs }
    const options = { ...intervals, disk: peer.disk, seed: this.#rng.below(2 ** 30) }
    peer.running = await openSchedulingPeer(this.clock, options)
    peer.running.silences.broadcast = (data) => this.#messages.push({ from: peer, data })
  }

  /** What the disk has now is all that the next start finds. */
  async #crash(peer): Promise<void> {
    const { running } = peer
    peer.disk = peer.disk.copy(this.#rng.fork())
    peer.disk.crash()
    peer.running = null
    running.silences.broadcast = () => {}
    await running.close()
  }

  async deliver(): Promise<void> {
    await this.clock.settle()
    for (let rounds = 0; this.#messages.length > 0; rounds++) {
      expect(rounds, 'the peers never agree').toBeLessThan(20)
      for (const { from, data } of this.#messages.splice(0))
        for (const to of this.#reachedBy(from)) to.running.silences.merge(data, true)
      await this.clock.settle()
    }
  }

  /** Peers that reach each other exchange their whole states. A stock peer may forget a skip before its window. */
  async #exchange(): Promise<void> {
    for (const from of this.#up()) {
      this.#messages.push({ from, data: from.running.silences.encode() })
      for (const to of this.#reachedBy(from))
        for (const fact of from.facts) if (to !== this.stock || !fact.startsWith('skipped')) to.facts.add(fact)
    }
    await this.deliver()
  }

  #record(peer, fact: string): void {
    this.facts.add(fact)
    peer.facts.add(fact)
  }

  async add(peer, kind, { isPermanent = false } = {}): Promise<void> {
    const instance = `db-${this.schedules.length}`
    const durationMs = kind.hours * hourMs
    const timing = { cron: kind.cron, durationMs, timezone: 'Europe/Berlin' }
    const { id } = await peer.running.schedules.add(
      scheduleDraft({ ...timing, matchers: [equals('instance', instance)] }),
    )
    this.schedules.push({ id, instance, durationMs, isPermanent, starts: startsOf(kind) })
    this.#record(peer, `added ${id}`)
    await this.#exchange()
  }

  async drawEvent(): Promise<void> {
    const nowMs = this.clock.nowMs()
    const peer = this.#pick(this.own)
    const known = this.schedules.filter(({ id }) => peer.facts.has(`added ${id}`) && !peer.facts.has(`ended ${id}`))
    const schedule = this.#pick(known)
    const event = this.#pick(['partition', 'heal', 'crash', 'backup', 'add', 'skip', 'skip', 'end', 'stock', 'stock'])

    if (peer.running === null) {
      if (nowMs >= peer.downUntilMs) await this.start(peer)
    } else if (event === 'partition') for (const one of [...this.own, this.stock]) one.side = this.#rng.below(3)
    else if (event === 'heal') for (const one of [...this.own, this.stock]) one.side = 0
    else if (event === 'crash') await this.#takeDown(peer)
    else if (event === 'backup') await this.#backUpOrRestore(peer)
    else if (event === 'add' && this.#unended().length < 6) await this.add(peer, this.#pick(kinds))
    else if (event === 'skip' && schedule) {
      const startMs = this.#pick(schedule.starts.filter((ms) => ms + schedule.durationMs > nowMs).slice(0, 2))
      await peer.running.schedules.skip(schedule.id, { kind: 'start', startMs })
      this.#record(peer, `skipped ${schedule.id} ${startMs}`)
    } else if (event === 'end' && schedule?.isPermanent === false) {
      await peer.running.schedules.end(schedule.id)
      this.#record(peer, `ended ${schedule.id}`)
    } else if (event === 'stock' && schedule && peer.side === this.stock.side) this.#editOnStock(schedule, peer)
    await this.#exchange()
  }

  async #takeDown(peer): Promise<void> {
    await this.#crash(peer)
    const days = this.#pick([0, 0, 0, 2, 35])
    peer.downUntilMs = this.clock.nowMs() + days * dayMs
    if (days === 0) await this.start(peer)
    if (days > 30) this.counts.longDowntimes++
  }

  async #backUpOrRestore(peer): Promise<void> {
    if (peer.backup === undefined || this.#rng.chance(0.2)) {
      peer.backup = { disk: peer.disk.copy(this.#rng.fork()), facts: new Set(peer.facts) }
      return
    }
    await this.#crash(peer)
    Object.assign(peer, { disk: peer.backup.disk.copy(this.#rng.fork()), facts: new Set(peer.backup.facts) })
    await this.start(peer)
    this.counts.restores++
  }

  #editOnStock({ id, instance }, witness): void {
    const { silences } = this.stock.running
    const silence = this.#pick(silences.unexpired(instance))
    if (silence === undefined) return
    this.counts.edits++
    if (this.#rng.chance(0.5)) {
      const startsAtMs = Math.min(silence.startsAtMs, this.clock.nowMs())
      return silences.edit(silence, { startsAtMs, endsAtMs: silence.endsAtMs + 30 * dayMs })
    }
    silences.expire(silence)
    this.#record(witness, `skipped ${id} ${parseOccurrenceId(silence.id).startMs}`)
  }

  check(): void {
    const nowMs = this.clock.nowMs()
    for (const { id, instance, starts, durationMs } of this.schedules) {
      const startMs = starts.find((ms) => ms <= nowMs && nowMs < ms + durationMs)
      const [ended, skipped] = [`ended ${id}`, `skipped ${id} ${startMs}`]
      for (const peer of this.#up()) {
        const isForbidden = startMs === undefined || peer.facts.has(ended) || peer.facts.has(skipped)
        const isKnown = peer !== this.stock && peer.facts.has(`added ${id}`)
        const isRequired = !isForbidden && isKnown && !this.facts.has(ended) && !this.facts.has(skipped)
        const mutes = peer.running.mutes(instance)
        if (mutes ? isForbidden : isRequired)
          expect.fail(`${new Date(nowMs).toISOString()}: peer ${this.own.indexOf(peer)} mutes ${instance}: ${mutes}`)

        if (isRequired) this.counts.muted++
        else if (startMs !== undefined && isForbidden) this.counts[peer.facts.has(ended) ? 'ended' : 'skipped']++
      }
    }
  }
}

it.each(isLong ? [1, 2, 3, 4, 5, 6, 7, 8] : [1])('a year of schedules, seed %i', { timeout: 600_000 }, async (seed) => {
  const world = new World(seed)
  const rng = seededRng(seed)
  for (const peer of world.own) await world.start(peer)
  for (const kind of kinds.slice(0, 2)) await world.add(world.own[0], kind, { isPermanent: true })

  while (world.clock.nowMs() < yearStartMs + 365 * dayMs) {
    // Windows begin and end at the steps, so the last moment before each is checked too
    for (const ms of [stepMs - 1, 1]) {
      await world.clock.advance(ms)
      await world.deliver()
      world.check()
    }
    if (rng.chance(1 / 40)) await world.drawEvent()
  }

  for (const [name, count] of Object.entries(world.counts)) expect(count, name).toBeGreaterThan(0)
  // Besides a record for each schedule, only the occurrences of the last days are left
  for (const { running } of world.own) expect([...(running?.silences.all() ?? [])].length).toBeLessThan(100)
})
