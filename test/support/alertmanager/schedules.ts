// Peers that keep schedules, and a model of a stock Alertmanager, which knows them only as silences.
import { splitDelimited } from '../../../protocols/alertmanager/delimited.ts'
import { decodeSilence, encodeSilence, type MeshSilence } from '../../../protocols/alertmanager/silence.ts'
import { toMeshSilence } from '../../../src/alerting/alertmanager/schedules/occurrences.ts'
import { Scheduler, type SchedulerOptions } from '../../../src/alerting/alertmanager/schedules/scheduler.ts'
import type { ScheduleDraft } from '../../../src/alerting/alertmanager/schedules/schedules.ts'
import { silenceState, type Silence } from '../../../src/alerting/alertmanager/shared-state.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { equals } from '../../../src/core/model/matcher.ts'
import type { Clock } from '../../../src/core/ports/clock.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { hourMs, openSilences } from './shared-state.ts'

export const dayMs = 24 * hourMs
const retentionMs = 5 * dayMs

export function scheduleDraft(more: Partial<ScheduleDraft> = {}): ScheduleDraft {
  return {
    matchers: [equals('instance', 'db-1')],
    cron: '0 2 * * SUN',
    durationMs: 2 * hourMs,
    timezone: 'UTC',
    firstDay: null,
    lastDay: null,
    createdBy: 'ann',
    comment: 'backup',
    annotations: {},
    ...more,
  }
}

export async function openSchedulingPeer(
  clock: Clock,
  options: Parameters<typeof openSilences>[1] & Partial<SchedulerOptions> = {},
) {
  const shared = { clock, logger: silentLogger, retentionMs, random: simulatedRandom(options.seed ?? 1), ...options }
  const silences = openSilences(clock, shared)
  const schedules = new Scheduler(silences, shared)
  await schedules.update()
  return {
    silences,
    schedules,
    mutes: (instance = 'db-1'): boolean =>
      silences.matching(['instance', instance]).some((one) => silenceState(one, clock.nowMs()) === 'active'),
    close: () => schedules.close().then(() => silences.close()),
  }
}

/** Keeps the latest version of each silence until that version's own expiry. It remembers nothing after that. */
export class StockSilences {
  broadcast: (data: Uint8Array) => void = () => {}
  readonly #clock: Clock
  readonly #versions = new Map<string, MeshSilence>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  all(): MeshSilence[] {
    for (const [id, { expiresAtNs }] of this.#versions)
      if (Number(expiresAtNs / 1_000_000n) <= this.#clock.nowMs()) this.#versions.delete(id)
    return [...this.#versions.values()]
  }

  unexpired(instance = 'db-1'): Silence[] {
    return this.all()
      .map(({ silence }) => silence)
      .filter(({ matcherSets, endsAtMs }) => endsAtMs > this.#clock.nowMs() && matcherSets[0]![0]!.value === instance)
  }

  mutes(instance = 'db-1'): boolean {
    return this.unexpired(instance).some(({ startsAtMs }) => startsAtMs <= this.#clock.nowMs())
  }

  encode(): Uint8Array {
    return Buffer.concat(this.all().map(encodeSilence))
  }

  merge(data: Uint8Array): void {
    this.all()
    splitDelimited(data, ({ message }) => this.#store(decodeSilence(message)))
  }

  /** What a user's edit does if the silence keeps its id. */
  edit(silence: Silence, change: Partial<Silence>): void {
    const edited = { ...silence, ...change, updatedAtMs: this.#clock.nowMs() }
    this.#store(toMeshSilence(edited, edited.endsAtMs + retentionMs))
  }

  expire(silence: Silence): void {
    const nowMs = this.#clock.nowMs()
    this.edit(silence, { startsAtMs: Math.min(silence.startsAtMs, nowMs), endsAtMs: nowMs })
  }

  #store(mesh: MeshSilence): void {
    const known = this.#versions.get(mesh.silence.id)
    if (Number(mesh.expiresAtNs / 1_000_000n) < this.#clock.nowMs()) return
    if (known !== undefined && known.updatedAtNs >= mesh.updatedAtNs) return
    this.#versions.set(mesh.silence.id, { ...mesh, rememberNs: 0n })
    this.broadcast(encodeSilence({ ...mesh, rememberNs: 0n }))
  }
}
