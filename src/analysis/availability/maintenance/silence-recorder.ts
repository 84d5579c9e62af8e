// Records a window for each silence that is marked as maintenance. A window has the id, the times and the version of
// its silence, so it follows every change, and all nodes of a hive record the same. It outlives the silence.
//
//   ended early, or extended       the window ends then
//   new matchers                   the Alertmanager ends the silence and begins another, so there are two windows
//   skipped, or no longer marked   the window is empty. It stays, so that no other node brings the older one back
import type { SharedRecords } from '../../../../cluster/shared-state/records.ts'
import type { MeshSilence } from '../../../../protocols/alertmanager/silence.ts'
import { msToNs } from '../../../../protocols/alertmanager/timestamp.ts'
import { isMaintenance, maintenanceLimits, publicTextOf } from '../../../../protocols/http/availability/maintenance.ts'
import { isScheduleId, parseOccurrenceId } from '../../../../protocols/http/schedules.ts'
import type { Silence } from '../../../alerting/alertmanager/shared-state.ts'
import type { SilenceStore } from '../../../alerting/alertmanager/silences.ts'
import { onlyLabels, type Labels } from '../../../core/model/labels.ts'
import type { Clock, Timer } from '../../../core/ports/clock.ts'
import type { MaintenanceWindow, OutageRule } from './window.ts'

/** What the configuration adds to the labels of targets when it makes alerts of them. */
export type AlertLabelling = Readonly<{ externalLabels: Labels; outageRules: readonly OutageRule[] }>

export type RecorderDependencies = Readonly<{
  silences: Pick<SilenceStore, 'all' | 'onChange' | 'version'>
  records: SharedRecords<MaintenanceWindow>
  labelling: () => AlertLabelling
  clock: Clock
}>

export class SilenceRecorder {
  readonly #deps: RecorderDependencies
  readonly #unsubscribe: () => void
  /** Changes are recorded together, because each write has all windows, and many schedules start at the same time. */
  readonly #changed = new Map<string, MeshSilence>()
  #timer: Timer | null = null

  /** Also records the existing silences, which makes up for a crash between a change and its record. */
  constructor(deps: RecorderDependencies) {
    this.#deps = deps
    for (const silence of deps.silences.all()) this.#note(silence)
    this.#unsubscribe = deps.silences.onChange((silence) => this.#note(silence))
    this.#flush()
  }

  close(): void {
    this.#unsubscribe()
    this.#flush()
  }

  #note(silence: Silence): void {
    const { silences, records, clock } = this.#deps
    if (isScheduleId(silence.id)) return
    const isKnown = records.get(silence.id) !== undefined || this.#changed.has(silence.id)
    if (!isKnown && !isMaintenance(silence)) return

    this.#changed.set(silence.id, silences.version(silence.id)!)
    this.#timer ??= clock.after(0, () => this.#flush())
  }

  #flush(): void {
    const { records, labelling } = this.#deps
    this.#timer?.cancel()
    this.#timer = null
    if (this.#changed.size === 0) return

    const presentLabelling = labelling()
    const windows = Array.from(this.#changed, ([id, mesh]) => windowOf(mesh, records.get(id) ?? presentLabelling))
    this.#changed.clear()
    try {
      records.put(windows)
    } catch {
      // The windows apply although the disk has failed. `put` has logged the error, and will try again
    }
  }
}

function windowOf(
  { silence, updatedAtNs }: MeshSilence,
  { externalLabels, outageRules }: AlertLabelling,
): MaintenanceWindow {
  const { id, matcherSets, startsAtMs, endsAtMs, updatedAtMs, createdBy, comment } = silence
  const { authorLengthMax, reasonLengthMax, publicTextLengthMax } = maintenanceLimits
  const matchedNames = new Set(matcherSets.flat().map(({ name }) => name))
  return {
    id,
    origin: parseOccurrenceId(id) === null ? 'silence' : 'schedule',
    matcherSets: matcherSets.map((set) => set.map(({ name, kind, value }) => ({ name, kind, value }))),
    startMs: Math.floor(startsAtMs),
    endMs: Math.floor(isMaintenance(silence) ? endsAtMs : startsAtMs),
    author: cut(createdBy, authorLengthMax),
    reason: cut(comment, reasonLengthMax),
    publicText: cut(publicTextOf(silence) ?? '', publicTextLengthMax) || null,
    updatedMs: Math.floor(updatedAtMs),
    updatedNanos: Number(updatedAtNs % msToNs(1)),
    unmarked: null,
    externalLabels: onlyLabels(externalLabels, matchedNames),
    outageRules: rulesNamedBy(outageRules, matchedNames),
  }
}

const cut = (text: string, lengthMax: number): string => text.slice(0, lengthMax).toWellFormed()

/** The rules with only the labels that have these names, each once. */
function rulesNamedBy(rules: readonly OutageRule[], names: ReadonlySet<string>): OutageRule[] {
  const reduced = rules.map(({ metric, labels }) => ({ metric, labels: onlyLabels(labels, names) }))
  const distinct = new Map(reduced.map((rule) => [JSON.stringify(rule), rule]))
  return [...distinct.values()].filter(({ labels }) => labels.length > 0)
}
