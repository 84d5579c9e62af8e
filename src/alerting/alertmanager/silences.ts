// Stores the silences of an Alertmanager, and shares them with its peers. Each change makes a new version of a silence,
// and every peer keeps the version with the latest update time.
//
//   set, expire ─▶ a new version ─▶ appended to the file, synced ─▶ visible to readers ─▶ sent to the peers
//   from a peer ─▶ newer than ours? ─▶ visible to readers ─▶ appended without waiting ─▶ passed on to other peers
//
// If the file cannot be written, a change takes effect all the same.
//
// A silence goes away in three steps:
// 1. At `endsAt`, it stops muting alerts. The API calls it "expired", and still lists it.
// 2. At `expiresAt`, one retention period later, it is hidden from readers and peers.
// 3. At `rememberNs`, if that is later, it is forgotten. This is for silences that were ended early: a peer that
//    returns after months may still have the older, active version, and is then sent the ended one.
//
// The records of schedules (schedules/scheduler.ts) are stored and shared like silences, but `Silences` omits them.
import {
  decodeSilence,
  encodeSilence,
  silenceBytes,
  type MeshSilence,
} from '../../../protocols/alertmanager/silence.ts'
import { splitDelimited, type Delimited } from '../../../protocols/alertmanager/delimited.ts'
import { msToNs, nsToMs } from '../../../protocols/alertmanager/timestamp.ts'
import { isScheduleId, parseOccurrenceId } from '../../../protocols/http/schedules.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Numbers } from '../../core/base/metrics.ts'
import type { Labels } from '../../core/model/labels.ts'
import { randomId, type Random } from '../../core/ports/random.ts'
import { Maintenance } from './maintenance.ts'
import { withMarksOf } from './maintenance-marks.ts'
import { acknowledgementOf, annotationsToStore, withMarkOf } from './muting/acknowledgements.ts'
import { corrected } from './schedules/occurrences.ts'
import { silenceState, type Silence, type SilenceDraft, type Silences, type SilenceState } from './shared-state.ts'
import { SilenceIndex } from './silence-index.ts'
import { checkDraft, mayChangeInPlace } from './silence-rules.ts'
import { noTenants, tenantsKey } from './silence-tenants.ts'
import { limitForTenant } from '../../core/base/memory/tenant-reserve.ts'
import { StateFile } from './state-file.ts'
import { stateMetrics, type StateMetrics } from './state-metrics.ts'
import type { GossipedState, StateOptions } from './state-options.ts'
import { limits } from '../../core/base/limits.ts'
import { memoryExcess } from '../../core/base/memory/client-memory.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { checkPatterns, keptPatternBytes } from '../../core/model/matching.ts'

export type SilenceOptions = StateOptions &
  Readonly<{
    random: Random
    /** The maximum number of silences per tenant, including ended ones; 0 = no limit. */
    silencesMax: number
    /** The maximum size of one silence, in the encoding that Alertmanager stores; 0 = no limit. */
    silenceBytesMax: number
    /** Memory of all silences, as `memoryOfSilence` estimates it. Default: no limit. */
    memoryBytesMax?: number
    /** Whether matchers may use a name, which depends on the matcher mode. */
    isLabelName: (name: string) => boolean
    /** The label whose values are the tenants. Default: none. */
    tenantLabel?: () => string
  }>

/**
 * The last version of a silence. `mesh` is the silence with the fields that peers exchange, and `bytes` is its
 * encoding.
 */
export type Version = Readonly<{ mesh: MeshSilence; bytes: Uint8Array; expiresAtMs: number; memoryBytes: number }>

// The factors of `memoryOfSilence`
const silenceOverheadBytes = 1_500
const bytesPerEncodedByte = 5
const annotationOverheadBytes = 100
const matcherOverheadBytes = 400

/**
 * Estimates the bytes that a silence takes in memory: its encoding, its compiled matchers, its entries in the index,
 * and its share of a list of all silences.
 */
function memoryOfSilence({ matcherSets, annotations }: Silence, encodedBytes: number): number {
  let bytes = silenceOverheadBytes + bytesPerEncodedByte * encodedBytes
  bytes += annotationOverheadBytes * Object.keys(annotations).length
  // A compiled regular expression counts twice, because it grows while it is used
  for (const matcher of matcherSets.flat()) bytes += matcherOverheadBytes + 2 * keptPatternBytes(matcher)
  return bytes
}

export function versionOf(mesh: MeshSilence, bytes: Uint8Array): Version {
  const memoryBytes = memoryOfSilence(mesh.silence, bytes.length)
  return { mesh, bytes, expiresAtMs: nsToMs(mesh.expiresAtNs), memoryBytes }
}

/** The longest time for which an ended silence is remembered. No peer is expected to be down for longer. */
const rememberMs = 366 * dayMs

const earlierOf = (aNs: bigint, bNs: bigint): bigint => (aNs < bNs ? aNs : bNs)
const laterOf = (aNs: bigint, bNs: bigint): bigint => (aNs > bNs ? aNs : bNs)

export class SilenceStore implements Silences, GossipedState {
  /** The name of this state in messages between peers. */
  readonly key = 'sil'
  /** Sends a change to the other peers. The cluster replaces this function. */
  broadcast: (data: Uint8Array) => void = () => {}
  readonly #options: SilenceOptions
  readonly #versions = new Map<string, Version>()
  readonly #index = new SilenceIndex()
  readonly #listeners = new Set<(silence: Silence) => void>()
  readonly #metrics: StateMetrics
  readonly #compileErrors: Numbers
  readonly #scanned: Numbers
  readonly #skipped: Numbers
  readonly #collectErrors: Numbers
  readonly #file: StateFile | null
  readonly #maintenance: Maintenance
  #isClosed = false
  /** Versions that are being written to the disk, by id. Readers do not see them yet. */
  readonly #writing = new Map<string, Version>()
  /** The last unfinished change of each existing silence, by id. */
  readonly #changing = new Map<string, Promise<unknown>>()

  /** Reads the file. If the disk fails, the state is kept in memory until it works again. */
  constructor(options: SilenceOptions) {
    this.#options = options
    const { clock, metrics, file, logger } = options
    this.#metrics = stateMetrics(metrics, 'alertmanager_silences', 'silences')
    this.#compileErrors = metrics.counter(
      'alertmanager_silences_matcher_compile_errors_total',
      'How many silence matcher compilations failed.',
      ['stage'],
    )
    this.#scanned = metrics.counter(
      'alertmanager_silences_query_silences_scanned_total',
      'How many silences were scanned during query evaluation.',
    )
    for (const stage of ['index', 'load_snapshot']) this.#compileErrors.labels(stage)
    this.#skipped = metrics.counter(
      'alertmanager_silences_query_silences_skipped_total',
      'How many silences were skipped during query evaluation, thanks to the index.',
    )
    this.#collectErrors = metrics.counter(
      'alertmanager_silences_gc_errors_total',
      'How many silences had no time to expire at.',
    )

    const versions = metrics.gauge(
      'alertmanager_silences_version_index_size',
      'The number of silences whose last version is known.',
    )
    const stateSize = metrics.gauge(
      'alertmanager_silences_state_size',
      'The number of silences in the state, those kept after their retention among them.',
    )
    const indexed = metrics.gauge(
      'alertmanager_silences_matcher_index_size',
      'The number of silences whose matchers are indexed.',
    )
    const states = metrics.gauge('alertmanager_silences', 'How many silences by state.', ['state'])
    metrics.collect(() => {
      stateSize.set(this.#versions.size)
      versions.set(this.#versions.size)
      indexed.set(this.#index.size)
      for (const [state, count] of Object.entries(this.count())) states.labels(state).set(count)
      return []
    })

    const loadMessage = ({ whole, message }: Delimited): void =>
      void this.#storeIfNewer(decodeSilence(message), whole, 'load_snapshot')
    const encodeAll = (): Uint8Array[] => Array.from(this.#versions.values(), ({ bytes }) => bytes)
    this.#file = file === null ? null : new StateFile({ ...file, clock, logger }, loadMessage, encodeAll)
    this.#maintenance = new Maintenance(options, this.#metrics, this.#file, () => this.#collectGarbage())
  }

  get(id: string): Silence | null {
    this.#metrics.queries.inc()
    const version = this.#versions.get(id)
    return version !== undefined && this.#isListed(version) ? version.mesh.silence : null
  }

  *all(): Generator<Silence> {
    this.#metrics.queries.inc()
    for (const version of this.#versions.values()) if (this.#isListed(version)) yield version.mesh.silence
  }

  /** Unlike `get`, this also finds the record of a schedule, and a silence that is only remembered. */
  version(id: string): MeshSilence | null {
    return this.#versions.get(id)?.mesh ?? null
  }

  /** All stored versions, including the records of schedules and silences that are only remembered. */
  versions(): MapIterator<Version> {
    return this.#versions.values()
  }

  matching(labels: Labels, { withExpired = false } = {}): Silence[] {
    const { clock } = this.#options
    const startMs = clock.monotonicMs()
    const nowMs = clock.nowMs()
    const found: Silence[] = []
    const onTested = (count: number): void => {
      this.#scanned.inc(count)
      this.#skipped.inc(Math.max(0, this.#index.size - count))
    }
    for (const id of this.#index.matching(labels, onTested)) {
      const { silence } = this.#versions.get(id)!.mesh
      if (withExpired || silenceState(silence, nowMs) !== 'expired') found.push(silence)
    }
    this.#metrics.queries.inc()
    this.#metrics.querySeconds.observe((clock.monotonicMs() - startMs) / 1000)
    return found
  }

  count(): Record<SilenceState, number> {
    const nowMs = this.#options.clock.nowMs()
    const counts = { active: 0, pending: 0, expired: 0 }
    for (const version of this.#versions.values())
      if (this.#isListed(version)) counts[silenceState(version.mesh.silence, nowMs)]++
    return counts
  }

  onChange(listener: (silence: Silence) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /**
   * Creates a silence if `draft.id` is '', or else changes one. Returns its id. A change that would alter what was
   * silenced in the past ends the old silence, and creates one with a new id.
   */
  set(draft: SilenceDraft): Promise<string> {
    return draft.id === '' ? this.#set(draft) : this.#inOrder(draft.id, () => this.#set(draft))
  }

  expire(id: string): Promise<void> {
    return this.#inOrder(id, () => this.#expire(id))
  }

  /**
   * Runs the changes of one silence one after the other. A change is visible only once it is synced, so a concurrent
   * one would start from the old version.
   */
  async #inOrder<T>(id: string, change: () => Promise<T>): Promise<T> {
    const previousChange = this.#changing.get(id)
    // The change runs whether the previous one has succeeded or failed
    const result = previousChange === undefined ? change() : previousChange.then(change, change)
    this.#changing.set(id, result)
    try {
      return await result
    } finally {
      if (this.#changing.get(id) === result) this.#changing.delete(id)
    }
  }

  async #set(given: SilenceDraft): Promise<string> {
    const nowMs = this.#options.clock.nowMs()
    const draft = { ...given, annotations: annotationsToStore(given, this, nowMs) }
    const startsAtMs = draft.startsAtMs ?? nowMs
    this.#checkValidity(draft, startsAtMs)
    const before = draft.id === '' ? null : this.get(draft.id)
    if (draft.id !== '' && before === null) throw new PromhiveError('NOT_FOUND', 'silence not found', { id: draft.id })

    const isInPlace = before !== null && mayChangeInPlace(before, draft, startsAtMs, nowMs)
    if (before !== null) draft.annotations = withMarksOf(before, draft.annotations, { getsNewId: !isInPlace })

    if (isInPlace) {
      const { mesh } = this.#versions.get(draft.id)!
      // the API has only milliseconds: if these are unchanged, the start keeps its nanoseconds
      const startsAtNs = nsToMs(mesh.startsAtNs) === startsAtMs ? mesh.startsAtNs : msToNs(startsAtMs)
      await this.put(this.#versionFromDraft(draft, draft.id, startsAtNs, mesh.unknown))
      return draft.id
    }

    const next = this.#firstVersion(draft, Math.max(startsAtMs, nowMs))
    // the new silence begins before the old one ends, so that no alert gets through in between
    await Promise.all([this.put(next), before === null ? null : this.#expire(draft.id)])
    return next.silence.id
  }

  /** Throws what `set` would throw for this new silence, and stores nothing. */
  check(draft: SilenceDraft & Readonly<{ startsAtMs: number }>): void {
    this.#checkValidity(draft, draft.startsAtMs)
    this.#firstVersion(draft, draft.startsAtMs)
  }

  #checkValidity(draft: SilenceDraft, startsAtMs: number): void {
    checkPatterns(draft.matcherSets.flat())
    checkDraft(draft, startsAtMs, this.#options.isLabelName)
  }

  /** A silence with a new id. Throws BAD_REQUEST if it exceeds a limit. */
  #firstVersion(draft: SilenceDraft, startsAtMs: number): MeshSilence {
    const { silencesMax, random } = this.#options
    if (silencesMax > 0) {
      const count = this.#countSilencesOf(this.#tenantsOf(draft))
      if (count + 1 > silencesMax)
        throw new PromhiveError('BAD_REQUEST', `exceeded maximum number of silences: ${count} (limit: ${silencesMax})`)
    }
    const noUnknownFields = new Uint8Array(0)
    return this.#versionFromDraft(draft, randomId(random), msToNs(startsAtMs), noUnknownFields)
  }

  async #expire(id: string): Promise<void> {
    const version = this.#versions.get(id)
    if (version === undefined || !this.#isListed(version))
      throw new PromhiveError('NOT_FOUND', 'silence not found', { id })
    const { mesh } = version
    const nowMs = this.#options.clock.nowMs()
    if (silenceState(mesh.silence, nowMs) === 'expired') return
    const endsAtNs = msToNs(nowMs)
    // A pending silence must not start after its end
    const startsAtNs = earlierOf(mesh.startsAtNs, endsAtNs)
    await this.put(this.#stamped({ ...mesh, endsAtNs, startsAtNs }, nowMs))
  }

  /**
   * Throws BAD_REQUEST if the version exceeds a size limit.
   * @param unknown encoded fields that this release does not know, which are preserved
   */
  #versionFromDraft(draft: SilenceDraft, id: string, startsAtNs: bigint, unknown: Uint8Array): MeshSilence {
    const { matcherSets, createdBy, comment, annotations } = draft
    // `#stamped` fills in the times of the silence, of its update and of its expiry
    const silence: Silence = {
      id,
      matcherSets,
      createdBy,
      comment,
      annotations,
      startsAtMs: 0,
      endsAtMs: 0,
      updatedAtMs: 0,
    }
    const next = this.#stamped({
      silence,
      startsAtNs,
      endsAtNs: msToNs(draft.endsAtMs),
      updatedAtNs: 0n,
      expiresAtNs: 0n,
      rememberNs: 0n,
      unknown,
    })

    const { silenceBytesMax } = this.#options
    const size = silenceBytes(next)
    if (silenceBytesMax > 0 && size > silenceBytesMax) {
      throw new PromhiveError(
        'BAD_REQUEST',
        `silence exceeded maximum size: ${size} bytes (limit: ${silenceBytesMax} bytes)`,
      )
    }
    this.#checkTotalSize(silence, size)
    return next
  }

  /**
   * Completes a new version: sets its update time, the end of its retention, and its times in milliseconds. The update
   * time is newer than the known version's, even if the clock has not advanced or a peer's clock is ahead.
   */
  #stamped(mesh: MeshSilence, nowMs = this.#options.clock.nowMs()): MeshSilence {
    const nowNs = msToNs(nowMs)
    const stored = this.version(mesh.silence.id)
    const lastNs = stored?.updatedAtNs ?? 0n
    const updatedAtNs = lastNs < nowNs ? nowNs : lastNs + 1n
    const times = {
      startsAtMs: nsToMs(mesh.startsAtNs),
      endsAtMs: nsToMs(mesh.endsAtNs),
      updatedAtMs: nsToMs(updatedAtNs),
    }
    // An occurrence keeps the retention that its schedule has chosen, on which the limits of schedules rely
    const isOccurrence = stored !== null && parseOccurrenceId(mesh.silence.id) !== null
    return {
      ...mesh,
      silence: { ...mesh.silence, ...times },
      updatedAtNs,
      expiresAtNs: isOccurrence ? stored.expiresAtNs : mesh.endsAtNs + msToNs(this.#options.retentionMs),
    }
  }

  /**
   * Writes a version that this peer has made, and then makes it visible and broadcasts it. Checks no limits. Resolves
   * to false if the write has failed, so that the version is only in memory.
   */
  async put(mesh: MeshSilence): Promise<boolean> {
    const bytes = encodeSilence(mesh)
    this.#writing.set(mesh.silence.id, versionOf(mesh, bytes))

    const apply = (): void => {
      this.#writing.delete(mesh.silence.id)
      const storedBytes = this.#storeIfNewer(mesh, bytes, 'index')
      if (storedBytes !== null) this.broadcast(storedBytes)
    }
    if (this.#file !== null) return this.#file.append(bytes, apply)
    apply()
    return true
  }

  /** All silences within their retention, for a peer's `merge`. */
  encode(): Uint8Array {
    const parts: Uint8Array[] = []
    for (const version of this.#versions.values()) if (!this.#isPastRetention(version)) parts.push(version.bytes)
    return Buffer.concat(parts)
  }

  /** Takes silences from a peer. With `passOn`, those that are new to this store are broadcast to the other peers. */
  merge(data: Uint8Array, passOn: boolean): void {
    if (this.#isClosed) return
    const { logger, clock } = this.#options
    const end = splitDelimited(data, ({ whole, message }) => {
      try {
        const mesh = decodeSilence(message)
        if (nsToMs(mesh.expiresAtNs) < clock.nowMs()) return

        const override = this.#overrideRevival(mesh) ?? this.#restoreAcknowledgement(mesh)
        if (override !== null) return this.#putAtOnce(override)

        const storedBytes = this.#storeIfNewer(mesh, whole, 'index')
        // The peer's version is not newer than ours
        if (storedBytes === null) return this.#resendEnd(mesh)
        this.#appendWithoutWaiting(storedBytes)
        if (!passOn) return
        this.broadcast(storedBytes)
        this.#metrics.passedOn.inc()
      } catch (thrown) {
        logger.warn({ err: messageOf(thrown) }, 'A peer sent a silence that cannot be read')
      }
    })
    if (end < data.length) logger.warn({ bytes: data.length - end }, 'A peer sent silences that are not whole')
  }

  /**
   * Keeps an expired occurrence of a schedule expired, even if a peer that had not heard of the expiry has edited it
   * since. Returns the version that overrides such an edit; null if `received` is no such edit.
   */
  #overrideRevival(received: MeshSilence): MeshSilence | null {
    const stored = this.version(received.silence.id)
    if (stored === null || stored.updatedAtNs >= received.updatedAtNs) return null
    if (parseOccurrenceId(stored.silence.id) === null) return null
    const nowMs = this.#options.clock.nowMs()
    const isRevived =
      silenceState(stored.silence, nowMs) === 'expired' && silenceState(received.silence, nowMs) !== 'expired'
    return isRevived ? corrected(received, stored.silence) : null
  }

  /**
   * Another program may drop the marks of an acknowledgement when a user edits it there. Returns a newer version that
   * has the edit and the annotation; null if `received` is no such edit.
   */
  #restoreAcknowledgement(received: MeshSilence): MeshSilence | null {
    const stored = this.version(received.silence.id)
    if (stored === null || stored.updatedAtNs >= received.updatedAtNs) return null
    const acknowledgement = acknowledgementOf(stored.silence)
    if (acknowledgement === null || acknowledgementOf(received.silence) !== null) return null
    const annotations = withMarkOf(acknowledgement, received.silence.annotations)
    return { ...received, silence: { ...received.silence, annotations }, updatedAtNs: received.updatedAtNs + 1n }
  }

  /** Like `put`, but takes effect before it is written. */
  #putAtOnce(mesh: MeshSilence): void {
    const bytes = this.#storeIfNewer(mesh, encodeSilence(mesh), 'index')!
    this.#appendWithoutWaiting(bytes)
    this.broadcast(bytes)
  }

  /**
   * Answers a peer that has sent an outdated version. If the current version is past its retention, `encode` omits it,
   * so that peer would go on muting alerts. The current version is therefore broadcast, with a new retention, because
   * `merge` ignores versions that are past theirs.
   */
  #resendEnd(outdated: MeshSilence): void {
    const version = this.#versions.get(outdated.silence.id)!
    if (!this.#isPastRetention(version) || outdated.updatedAtNs >= version.mesh.updatedAtNs) return
    this.keepUntil(outdated.silence.id, this.#options.clock.nowMs() + this.#options.retentionMs)
  }

  /** Extends the retention of a known silence, and broadcasts it. Never shortens it. */
  keepUntil(id: string, expiresAtMs: number): void {
    const version = this.#versions.get(id)!
    if (version.expiresAtMs >= expiresAtMs) return
    const mesh = { ...version.mesh, expiresAtNs: msToNs(expiresAtMs) }
    const bytes = encodeSilence(mesh)
    this.#versions.set(id, { ...version, mesh, bytes, expiresAtMs })
    this.#appendWithoutWaiting(bytes)
    this.broadcast(bytes)
  }

  /** Writes a silence from a peer without waiting for the disk, because the peer would send a lost one again. */
  #appendWithoutWaiting(bytes: Uint8Array): void {
    void this.#file?.append(bytes)
  }

  /**
   * Stores a version if it is newer than the known one, and returns the stored bytes; otherwise null.
   * @param stage only labels the metric of compile errors.
   */
  #storeIfNewer(mesh: MeshSilence, encoded: Uint8Array, stage: 'index' | 'load_snapshot'): Uint8Array | null {
    const { silence } = mesh
    const before = this.#versions.get(silence.id)?.mesh
    if (before !== undefined && before.updatedAtNs >= mesh.updatedAtNs) return null

    // A peer may send an older version until that version's retention ends. Remember this one for as long, but at most
    // for `rememberMs`.
    const latestNs = msToNs(this.#options.clock.nowMs() + rememberMs)
    const olderVersionsExpireNs = before === undefined ? 0n : laterOf(before.expiresAtNs, before.rememberNs)
    const rememberNs = earlierOf(olderVersionsExpireNs, latestNs)
    const mustRememberLonger = rememberNs > mesh.expiresAtNs && rememberNs > mesh.rememberNs
    const toStore = mustRememberLonger ? { ...mesh, rememberNs } : mesh
    const bytes = mustRememberLonger ? encodeSilence(toStore) : new Uint8Array(encoded)

    this.#versions.set(silence.id, versionOf(toStore, bytes))
    try {
      if (!isScheduleId(silence.id)) this.#index.put(silence)
    } catch (thrown) {
      this.#compileErrors.labels(stage).inc()
      this.#options.logger.error({ silence: silence.id, err: messageOf(thrown) }, 'Failed to compile silence matchers')
    }
    for (const listener of this.#listeners) listener(silence)
    return bytes
  }

  /** Whether readers see this version. */
  #isListed(version: Version): boolean {
    return !this.#isPastRetention(version) && !isScheduleId(version.mesh.silence.id)
  }

  #isPastRetention({ expiresAtMs }: Version): boolean {
    return expiresAtMs <= this.#options.clock.nowMs()
  }

  #checkTotalSize(silence: Silence, size: number): void {
    const encodedSizeOf = ({ bytes }: Version): number => bytes.length
    const excess = this.#excess(silence, size, encodedSizeOf, limits.silencesBytesMax)
    if (excess !== null)
      throw new PromhiveError(
        'BAD_REQUEST',
        `silences exceeded their maximum total size: ${excess.total} bytes (limit: ${excess.bytesMax} bytes)`,
      )

    const { memoryBytesMax = Infinity } = this.#options
    const memoryOf = ({ memoryBytes }: Version): number => memoryBytes
    const fitsMemory = this.#excess(silence, memoryOfSilence(silence, size), memoryOf, memoryBytesMax) === null
    if (!fitsMemory)
      throw new PromhiveError(
        'BAD_REQUEST',
        `cannot store the silence: ${memoryExcess('all silences', memoryBytesMax)}`,
      )
  }

  /**
   * The total size of all silences and the limit that it exceeds, or null if this silence fits. A change that does not
   * enlarge a silence always fits. Silences from peers are not checked, because all peers must agree.
   * @param sizeOf measures a version like `size`: as encoded, or in memory.
   */
  #excess(
    silence: Silence,
    size: number,
    sizeOf: (version: Version) => number,
    limit: number,
  ): { total: number; bytesMax: number } | null {
    const before = this.#versions.get(silence.id)
    const growth = size - (before === undefined ? 0 : sizeOf(before))
    const totalOf = (versions: readonly Version[]): number =>
      versions.reduce((sum, version) => sum + sizeOf(version), growth)
    const counted = this.#countedVersions()
    const total = totalOf(counted)
    // `limitForTenant` is lower for a tenant that holds much, which leaves a reserve for the others. If the silence
    // would fit even if its tenant held everything, the tenant's real size need not be computed.
    if (growth <= 0 || total <= limitForTenant(limit, total)) return null

    const tenants = this.#tenantsOf(silence)
    const hasSameTenants = ({ mesh }: Version): boolean => this.#tenantsOf(mesh.silence) === tenants
    const tenantBytes = tenants === noTenants ? 0 : totalOf(counted.filter(hasSameTenants))
    const bytesMax = Math.floor(limitForTenant(limit, tenantBytes))
    return total > bytesMax ? { total, bytesMax } : null
  }

  /**
   * Counts the silences of these tenants for `silencesMax`. Expired occurrences do not count: schedules create them
   * without checking the limit, so they could otherwise leave no room for an urgent silence.
   */
  #countSilencesOf(tenants: string): number {
    const nowMs = this.#options.clock.nowMs()
    const isCounted = (silence: Silence): boolean =>
      parseOccurrenceId(silence.id) === null || silenceState(silence, nowMs) !== 'expired'
    const silences = this.#countedVersions().map(({ mesh }) => mesh.silence)
    return silences.filter((silence) => this.#tenantsOf(silence) === tenants && isCounted(silence)).length
  }

  /** The versions that count against limits. Those being written count too, or concurrent requests would all fit. */
  #countedVersions(): Version[] {
    const unchanged = [...this.#versions.values()].filter(({ mesh }) => !this.#writing.has(mesh.silence.id))
    return [...unchanged, ...this.#writing.values()].filter((version) => this.#isListed(version))
  }

  /** A key for the tenants to which a silence is restricted; `noTenants` if it is not restricted. */
  #tenantsOf({ matcherSets }: Pick<Silence, 'matcherSets'>): string {
    return tenantsKey(matcherSets, this.#options.tenantLabel?.() ?? '')
  }

  #collectGarbage(): void {
    const nowMs = this.#options.clock.nowMs()
    for (const [id, { mesh, expiresAtMs }] of this.#versions) {
      if (expiresAtMs > nowMs) continue
      // The silence came without a time to expire at
      if (expiresAtMs <= 0) this.#collectErrors.inc()
      this.#index.remove(id)
      if (nsToMs(mesh.rememberNs) <= nowMs) this.#versions.delete(id)
    }
  }

  /** Rewrites the file and closes it. */
  close(): Promise<void> {
    // peers may still send silences for a moment
    this.#isClosed = true
    return this.#maintenance.close()
  }
}
