// Computes the reports of the web page "Storage": disk usage, its forecast, and the effect of retention rules. Nothing
// is measured before a request, and one measurement of each kind runs at a time, however many pages are open.
//
// The "general" retention is --storage.tsdb.retention.time, where 0 means no limit. Retention rules keep some series
// for less time. Changed rules take effect only after a delay, and a "hold" is something that keeps them from acting.
// An "arrival" is a set of blocks from a join, backfill, import or restore, which the rules spare for the same delay.
// Dense blocks have Promhive's own, smaller format.
import type { RetentionHold } from '../../../protocols/http/retention-rules.ts'
import type {
  ConversionProgress,
  DirectoryUsage,
  RetentionPreviewData,
  StorageContentsData,
  StorageData,
} from '../../../protocols/http/storage-responses.ts'
import { printRetentionRules } from '../../config/retention/print-rules.ts'
import { parseRetentionRules } from '../../config/retention/rules-file.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { largest, smallest } from '../../core/base/extremes.ts'
import { Serial } from '../../core/base/serial.ts'
import { inSlices } from '../../core/base/slices.ts'
import { printDuration } from '../../core/model/duration.ts'
import { matchersKey, type Matcher } from '../../core/model/matcher.ts'
import { checkPatterns } from '../../core/model/matching.ts'
import {
  keepEverything,
  noRetentionRules,
  rulesKey,
  type RetentionRule,
  type RetentionRules,
} from '../../core/model/retention-rules.ts'
import { withExtension } from '../../core/model/retention/extension.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { reserveBytes, spareBytes } from '../../core/ports/disk-reserve.ts'
import type { Disk, DiskSpace } from '../../core/ports/disk.ts'
import { printProblem } from '../../core/schema/problem.ts'
import type { ConversionStatus } from '../../storage/retention/dense-conversion.ts'
import { measureDirectory } from '../../storage/retention/usage/directory-usage.ts'
import { forecast, type ForecastFacts } from '../../storage/retention/usage/forecast.ts'
import { idleRuleWarnings, silentRuleWarnings, type IdleRuleSources } from '../../storage/retention/usage/idle-rules.ts'
import type { RetentionPolicy } from '../../storage/retention/usage/lifetimes.ts'
import { coarsened, periodsOf } from '../../storage/retention/usage/periods.ts'
import { previewRules } from '../../storage/retention/usage/rule-preview.ts'
import { usageOperations, type WorkerUsage } from '../../storage/shards/shared/usage-operations.ts'
import { blockRanges, retentionBytes } from '../../storage/tsdb/compact/plan.ts'
import { estimateContents, largestFirst, type Contents, type NamedBytes } from '../../storage/tsdb/sampling/contents.ts'
import type { StoredGroups } from '../../storage/tsdb/sampling/stored-groups.ts'
import type { StoredMetric, TriedFile } from '../../web/api/prometheus/usage/storage-routes.ts'
import type { Storage } from './storage.ts'

export type UsageDependencies = Readonly<{
  storage: Storage
  disk: Disk
  clock: Clock
  dataDirectory: string
  /** Runs work with a reservation of query memory. */
  reserving: <T>(signal: Cancellation, work: (reservation: Cancellation) => Promise<T>) => Promise<T>
  /** The maximum length to which blocks would be merged with this general retention. */
  maxBlockMs: (generalMs: number) => number
  /** The warnings from the last load of --storage.retention.file. */
  fileWarnings: () => readonly string[]
  /** Warns of retention rules that are shorter than the windows of recording and alerting rules. */
  windowWarnings: (rules: readonly RetentionRule[]) => Promise<readonly string[]>
  hasSeries: (matchers: readonly Matcher[], signal: Cancellation, sinceMs?: number) => Promise<boolean>
}>

/** `facts` are the inputs of the forecast: the stored series, the retention policy, and the space on the disk. */
type Measurement = Pick<WorkerUsage, 'blocks' | 'headFromMs'> &
  Readonly<{ facts: ForecastFacts; directory: DirectoryUsage; space: DiskSpace | null }>

/** A period is a time range that has blocks. Neighbours are joined until a report has at most this many. */
const periodsMax = 200
/** The length of the lists of the largest metrics and jobs. */
const namesMax = 10
/** So many names are kept of the blocks, because one with few bytes there may have many in the head. */
const blockNamesMax = 500
const cachedScopesMax = 100
/** The ends of delays whose time is unknown, or that do not exist. */
const unknownEndMs = Infinity
const noDelayEndMs = -Infinity

export class UsageReports {
  readonly #deps: UsageDependencies
  readonly #samplingQueue = new Serial()
  #measuring: Promise<Measurement> | null = null
  /** The contents of the blocks by scope. They are valid as long as the blocks are those with these ULIDs. */
  #cache = { blockUlids: '', byScope: new Map<string, Contents>() }

  constructor(deps: UsageDependencies) {
    this.#deps = deps
  }

  async usage(signal: Cancellation): Promise<StorageData> {
    const { storage, fileWarnings } = this.#deps
    const { facts, directory, space, blocks, headFromMs } = await this.#sharedMeasurement()
    const periods = periodsOf(blocks)
    const oldestMs = Math.min(headFromMs, periods[0]?.startMs ?? Infinity)
    const { retentionRules } = storage.settings
    const status = retentionRules === undefined ? null : storage.retentionRules.status()
    const { extension } = storage.settings.blocks
    return {
      nowMs: facts.nowMs,
      isInHive: storage.hive !== null,
      hasBucket: storage.shipping !== null,
      disk: space && diskFullness(space),
      directory,
      oldestMs: oldestMs === Infinity ? null : oldestMs,
      retention: {
        timeMs: facts.policy.generalMs,
        sizeBytes: facts.sizeBytes,
        ...(facts.policy.rules.some(({ isExtension }) => isExtension) && { availabilityMs: extension!.timeMs }),
      },
      forecast: forecast(facts),
      // Without a file, the only rule is that of the extension, which `retention` shows
      rules: retentionRules === undefined ? previewRules(facts).slice(-1) : previewRules(facts),
      rulesStatus: status && { ...status, warnings: [...fileWarnings(), ...(await this.#warnings(facts, signal))] },
      rulesText: retentionRules === undefined ? null : printRetentionRules(retentionRules),
      periods: coarsened(periods, periodsMax),
      conversion: conversionProgress(storage.conversion),
    }
  }

  /**
   * Estimates what takes the space in the blocks and the head, by sampling them.
   * @param scope a tenant's matchers; empty for all series.
   */
  contents(scope: readonly Matcher[], signal: Cancellation): Promise<StorageContentsData> {
    const { storage, reserving } = this.#deps
    const withHead = async (kind: 'metric' | 'job', inBlocks: readonly NamedBytes[]): Promise<NamedBytes[]> => {
      const head = await reserving(signal, (reservation) =>
        storage.storedSeries.measureHead({ kind }, scope, reservation),
      )
      const sums = new Map(inBlocks.map(({ name, bytes }) => [name, bytes]))
      // Series whose samples were deleted stay in the head for a while, without bytes
      for (const [name, { bytes }] of head) if (bytes > 0) sums.set(`${name}`, (sums.get(`${name}`) ?? 0) + bytes)
      return largestFirst(sums).slice(0, namesMax)
    }

    return this.#samplingQueue.run(async () => {
      const contents = await this.#blockContents(scope, signal)
      return {
        ...contents,
        metrics: await withHead('metric', contents.metrics),
        jobs: await withHead('job', contents.jobs),
      }
    })
  }

  async #blockContents(scope: readonly Matcher[], signal: Cancellation): Promise<Contents> {
    const { storage, reserving } = this.#deps
    const { blocks } = await this.#workerUsage(signal)
    const blockUlids = blocks.map(({ ulid }) => ulid).join()
    if (blockUlids !== this.#cache.blockUlids || this.#cache.byScope.size > cachedScopesMax)
      this.#cache = { blockUlids, byScope: new Map() }
    const cached = this.#cache.byScope.get(matchersKey(scope))
    if (cached !== undefined) return cached

    // `estimatesDense` also estimates the size that the blocks would have as dense ones
    const query = { matchers: scope, limit: blockNamesMax, estimatesDense: scope.length === 0 }
    const contents = await estimateContents(blocks, query, async (ulid, options) => {
      const samples = await reserving(signal, (reservation) =>
        storage.workers.requestAll(usageOperations.sampleBlock, { ...options, ulid }, reservation),
      )
      // Only the worker that has the block returns a sample
      return samples.find((sample) => sample !== null) ?? null
    })
    if (contents.skippedBlocks === 0) this.#cache.byScope.set(matchersKey(scope), contents)
    return contents
  }

  /** Measures what each metric takes on this node's disk, by its name. */
  async metrics(signal: Cancellation): Promise<ReadonlyMap<string, StoredMetric>> {
    const { storage, reserving } = this.#deps
    const { totals } = await reserving(signal, (reservation) =>
      storage.storedSeries.measure({ grouping: { kind: 'metric' } }, reservation),
    )
    return new Map(totals.entries().map(([name, total]) => [String(name), total]))
  }

  async #workerUsage(signal?: Cancellation): Promise<WorkerUsage> {
    const usages = await this.#deps.storage.workers.requestAll(usageOperations.usage, null, signal)
    return {
      blocks: usages.flatMap(({ blocks }) => blocks),
      headBytes: usages.reduce((sum, { headBytes }) => sum + headBytes, 0),
      headFromMs: smallest(usages.map(({ headFromMs }) => headFromMs)),
    }
  }

  /** Predicts what the retention rules in an uploaded file would do if they replaced the server's own. */
  async preview({ name, text }: TriedFile, signal: Cancellation): Promise<RetentionPreviewData> {
    const { storage, clock, reserving } = this.#deps
    const { retentionMs } = storage.settings.blocks
    // A rule may exceed the general retention here: the preview shows what raising that retention would cost
    const { rules: uploaded, problems, warnings } = parseRetentionRules(text, { path: name })
    const nowMs = clock.nowMs()
    if (uploaded === null) {
      const emptyPreview = { warnings: [], rules: [], forecast: null, presentForecast: null }
      return { ...emptyPreview, nowMs, problems: problems.map(printProblem), generalMs: retentionMs }
    }
    checkPatterns(uploaded.rules.flatMap(({ matchers }) => matchers))

    const longestMs = largest([retentionMs, ...uploaded.rules.map(({ timeMs }) => timeMs)])
    const generalMs = retentionMs === 0 ? 0 : longestMs
    const policy = this.#policyWith(uploaded, generalMs)
    const { facts: presentFacts } = await this.#sharedMeasurement()
    const stored = await reserving(signal, (reservation) => this.#measureByRule(policy.rules, reservation))
    const facts = { ...presentFacts, policy, stored }
    return {
      nowMs,
      problems: [],
      warnings: [
        ...(storage.shipping === null ? [] : ['a server with a bucket refuses retention rules']),
        ...(generalMs > retentionMs ? [raiseAdvice(retentionMs, generalMs)] : []),
        ...warnings,
        ...(await this.#warnings(facts, signal)),
      ],
      generalMs,
      rules: previewRules(facts),
      forecast: forecast(facts),
      presentForecast: forecast(presentFacts),
    }
  }

  /** The policy that would apply if the server's file had these rules from now on. */
  #policyWith(
    { rules, delayMs }: RetentionRules,
    generalMs = this.#deps.storage.settings.blocks.retentionMs,
  ): RetentionPolicy {
    const { storage, clock, maxBlockMs } = this.#deps
    // A sample is removed only if each of these sets of rules removes it. The last set is that of the server's file,
    // and the others are the rules that it replaces
    const { sets: ruleSets } = storage.retentionRules
    const status = storage.retentionRules.status()
    const isNew = rulesKey(rules) !== rulesKey(ruleSets.at(-1)!)
    // Nobody knows when a hold on all blocks ends, so the forecast must not count on the rules
    const isHeld = !isNew && status?.holds.some(holdsAllBlocks) === true

    const delayEndMsFor = (untilMs: number | undefined): number => {
      // New rules restart all delays
      if (isNew) return clock.nowMs() + delayMs
      if (isHeld) return unknownEndMs
      if (untilMs === undefined) return noDelayEndMs
      return status?.isDelayPaused === true ? unknownEndMs : untilMs
    }

    return {
      generalMs,
      rules: withExtension(rules, { ...storage.settings.blocks, retentionMs: generalMs }),
      // These rules apply too, until the delay ends
      earlier: isHeld ? keepEverything : ruleSets,
      delayEndMs: delayEndMsFor(status?.waiting?.untilMs),
      arrivals: (status?.arrivals ?? []).map((arrival) => ({ ...arrival, untilMs: delayEndMsFor(arrival.untilMs) })),
      blockLengthsFor: (keptMs) => blockRanges(storage.chunkRangeMs, maxBlockMs(keptMs)),
    }
  }

  /**
   * Warns of rules that apply to no stored series ("idle"), whose series get no new samples ("silent"), or that are too
   * short for the windows of recording and alerting rules.
   */
  async #warnings(facts: ForecastFacts, signal: Cancellation): Promise<string[]> {
    const { windowWarnings, hasSeries } = this.#deps
    const rules = facts.policy.rules.filter(({ isExtension }) => !isExtension)
    if (rules.length === 0) return []
    const stored = rules.length === facts.policy.rules.length ? facts.stored : await this.#measureByRule(rules, signal)
    const sources: IdleRuleSources = {
      measure: (otherRules) => this.#measureByRule(otherRules),
      hasSeries: (matchers, sinceMs) => hasSeries(matchers, signal, sinceMs),
    }
    const idle = await idleRuleWarnings(rules, stored, sources)
    const silent = await silentRuleWarnings(rules, { stored, nowMs: facts.nowMs }, sources)
    return [...idle, ...silent, ...(await windowWarnings(rules))]
  }

  /** Measures the stored series, grouped by the first of these rules that matches them. */
  #measureByRule(rules: readonly RetentionRule[], signal?: Cancellation): Promise<StoredGroups> {
    const { storedSeries, conversion } = this.#deps.storage
    const grouping = { kind: 'firstMatch', selectors: rules.map(({ matchers }) => matchers) } as const
    return storedSeries.measure({ grouping, estimatesDense: conversion.afterMs > 0 }, signal)
  }

  /** Starts a measurement, or joins the one that is running. */
  #sharedMeasurement(): Promise<Measurement> {
    this.#measuring ??= this.#measure().finally(() => {
      this.#measuring = null
    })
    return this.#measuring
  }

  async #measure(): Promise<Measurement> {
    const { storage, disk, clock, dataDirectory } = this.#deps
    const policy = this.#policyWith(storage.settings.retentionRules ?? noRetentionRules)
    const stored = await this.#measureByRule(policy.rules)
    const { blocks, headBytes, headFromMs } = await this.#workerUsage()
    const denseBlocks = new Set(blocks.filter(({ isDense }) => isDense).map(({ ulid }) => ulid))
    const directory = await inSlices(measureDirectory(disk, dataDirectory, denseBlocks), clock)
    const space = disk.space(dataDirectory)

    const options = storage.settings.blocks
    const facts = {
      nowMs: clock.nowMs(),
      stored,
      policy,
      sizeBytes: retentionBytes(options.retentionBytes, options.retentionPercentage, space?.totalBytes ?? 0),
      denseAfterMs: storage.conversion.afterMs,
      usedBytes: Object.values(directory.bytes).reduce((sum, bytes) => sum + bytes),
      linkedBytes: directory.linkedBytes,
      headAndLogBytes: headBytes + storage.logFiles.size().bytes,
      spareBytes: spareBytes(disk, dataDirectory),
    }
    return { facts, directory, space, blocks, headFromMs }
  }
}

function raiseAdvice(presentMs: number, neededMs: number): string {
  return (
    `these rules need a general retention of ${printDuration(neededMs)}, but the server has ${printDuration(presentMs)}. ` +
    'Raise --storage.tsdb.retention.time, or storage.tsdb.retention.time in the configuration. The figures assume that'
  )
}

function diskFullness({ freeBytes, totalBytes, rootBytes = 0 }: DiskSpace): StorageData['disk'] {
  return { usedBytes: totalBytes - rootBytes - freeBytes, freeBytes, reserveBytes: reserveBytes(totalBytes) }
}

function conversionProgress({
  afterMs,
  dense,
  pending,
  savedBytes,
  holds,
}: ConversionStatus): ConversionProgress | null {
  if (afterMs === 0) return null
  return {
    afterMs,
    denseBlocks: dense.blocks,
    pendingBlocks: pending.blocks,
    pendingBytes: pending.bytes,
    savedBytes,
    holds: holds.map(({ why, blocks }) => ({ why, blocks })),
  }
}

/** `blocks` is null for a hold on all blocks. It is also null for the reason `file`, which only pauses the delay. */
function holdsAllBlocks({ reason, blocks }: RetentionHold): boolean {
  return blocks === null && reason !== 'file'
}
