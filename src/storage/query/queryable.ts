// The interface through which all series are read. Each further source of samples wraps the previous ones, so that no
// reader has to know which sources exist. src/server/prometheus/role-parts.ts composes them:
//
//   API, rules, backtests ─▶ tenant's scope ─▶ remote read ─▶ bucket ─▶ shards of this node, or of the hive
//
// Prometheus merges the series of all sources in one place (a fanout). Here that would move all samples to one thread,
// whereas leaves (the parts of a query that read samples) run next to the data and return only results. So a wrapper
// adds its samples in one of two ways. It can send them to the shards along with the leaves, as remote read does. Or it
// can run the leaves itself and replace some steps of the shards' results, as the bucket does.
import type { FederationPart } from '../../../protocols/exposition/federation.ts'
import type { ReadQuery } from '../../../protocols/remote/read.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Span } from '../../core/base/span.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { PartialResponse } from '../../../protocols/http/prometheus-responses.ts'
import type {
  FederationRequest,
  ListRequest,
  ListResponse,
  Operations,
  RequestOf,
  ResponseOf,
  SelectRequest,
} from '../shards/shared/operations.ts'
import type {
  BucketOptions,
  FinalResponse,
  LeavesRequest,
  ProvideRequest,
  QueryRequest,
} from '../shards/shared/query-protocol.ts'
import type { Gaps } from '../shards/shared/gaps.ts'
import type { AcknowledgedWrites } from '../shards/shared/isolation.ts'
import type { CardinalityRequest, CardinalityScope, HeadCardinality } from '../tsdb/head/cardinality.ts'

/** `skipsBucket`: the caller needs only the present series, and must not wait for blocks of many years. */
export type ListSelection = SelectRequest & Readonly<{ bucket?: BucketOptions; skipsBucket?: boolean }>
/** `skipsBucket`: the caller wants only the samples of the shards. */
export type RawSelection = ReadQuery & Readonly<{ skipsBucket?: boolean }>
/** The shards' `results`, `overlays` by which the bucket replaces steps, and `hidden` steps that lack samples. */
export type LeafResults = Required<Omit<ProvideRequest, 'id' | 'isPlain'>>

/**
 * Sums over all heads, so a label pair counts once for each head that has it. The times are infinite if the heads are
 * empty.
 */
type HeadTotals = Readonly<Record<'series' | 'labelPairs' | 'chunks' | 'minTimeMs' | 'maxTimeMs', number>>

/**
 * Reads of this server's own series, without other servers in the bucket or in `remote_read`, like federation and
 * remote read in Prometheus. There is one method for each of the named operations of the storage workers. It returns
 * the responses of all workers or nodes, and each series is in one of them.
 */
type RawReads<Names extends keyof Operations, Options = unknown> = {
  readonly [Name in Names]: (
    request: RequestOf<Operations[Name]> & Options,
    read: Read,
  ) => Promise<ResponseOf<Operations[Name]>[]>
}

/**
 * Requests that one storage worker answers from start to end. They resolve with null if the response would need a
 * warning.
 */
export interface DirectReads {
  query(query: QueryRequest, read: Read): Promise<FinalResponse | null>
  list(request: ListRequest, read: Read): Promise<ListResponse | null>
}

export interface Queryable
  extends RawReads<'latest' | 'lastFloats' | 'exemplars'>, RawReads<'samples' | 'chunks', RawSelection> {
  /** The fast path; null unless a single storage worker has everything. */
  direct(): DirectReads | null
  /**
   * The time from which leaves may take over label functions and joins (a pushdown); Infinity if none may. A pushdown
   * can run a leaf more than once, which is cheap only in the shards.
   */
  pushdownFromMs(query: QueryRequest): Promise<number>
  /** Runs one stage of a query: a round of leaves that are sent together. */
  leaves(stage: LeavesRequest, query: QueryRequest, read: Read): Promise<LeafResults>
  /** The series that match any of the selectors, in any order and possibly repeated. */
  series(selection: ListSelection, read: Read): Promise<readonly Labels[]>
  /** Label names if `name` is null, or else the values of this label, in any order and possibly repeated. */
  labelTexts(name: string | null, selection: ListSelection, read: Read): Promise<readonly string[]>
  /**
   * The newest sample of each series, as from `latest`, but encoded for /federate by the storage workers. Null if the
   * caller has to encode them itself.
   */
  federate(request: FederationRequest, read: Read): Promise<FederationPart[] | null>
  /** Counts series in each head. Throws UNAVAILABLE if a shard cannot be read. */
  cardinality(
    request: CardinalityRequest & Readonly<{ scope: CardinalityScope }>,
    read: Read,
  ): Promise<HeadCardinality[]>
  /**
   * The time of the shards' oldest sample, and the totals of their heads. `totals` is null if the caller may read only
   * some series.
   */
  statistics(): Promise<Readonly<{ oldestMs: number; totals: HeadTotals | null }>>
}

/** The context of one request, which is passed to every source. It collects their warnings and infos. */
export class Read {
  readonly signal: Cancellation
  readonly span: Span | null
  /** In a hive: the acknowledged writes that a replica must have applied before it serves this request. */
  acknowledged: AcknowledgedWrites = {}
  /** Whether the read is for a rule group. This affects which missing samples are reported (see GapsOptions). */
  isOfRule = false
  readonly #lacks = new Set<string>()
  #isKnownIncomplete = false
  readonly #warnings = new Set<string>()
  readonly #infos = new Set<string>()
  /** By the label `instance`: whether all its series could be read. Null unless senders were refused. */
  #instances: Map<string, boolean> | null = null

  constructor(signal: Cancellation, span: Span | null = null) {
    this.signal = signal
    this.span = span
  }

  note({ lacks = [], warnings = [], infos = [] }: Partial<Pick<Read, 'lacks' | 'warnings' | 'infos'>>): void {
    for (const text of lacks) this.#lacks.add(text)
    if (lacks.length > 0) this.#isKnownIncomplete = true
    for (const text of warnings) this.#warnings.add(text)
    for (const text of infos) this.#infos.add(text)
  }

  /** Adds the gaps of the shards. Unlike the `lacks` of `note`, they need not mean that a sample is missing. */
  noteGaps(gaps: Gaps): void {
    for (const text of gaps.warnings()) this.#lacks.add(text)
    if (gaps.isKnownIncomplete) this.#isKnownIncomplete = true
  }

  /** Adds the instances of one stage. One that is doubtful in any stage is not complete. */
  noteInstances(current: Iterable<string>, doubtful: Iterable<string>): void {
    this.#instances ??= new Map()
    for (const instance of current) this.#instances.getOrInsert(instance, instance !== '')
    for (const instance of doubtful) this.#instances.set(instance, false)
  }

  /** The instances that are known to lack no samples of refused senders; null unless senders were refused. */
  get completeInstances(): ReadonlySet<string> | null {
    const instances = this.#instances
    return instances && new Set(instances.keys().filter((instance) => instances.get(instance) === true))
  }

  /** The warnings about gaps: samples that could not be read. */
  get lacks(): readonly string[] {
    return [...this.#lacks]
  }

  /** Whether samples are missing for certain. Otherwise `lacks` only says what a hive cannot confirm. */
  get isKnownIncomplete(): boolean {
    return this.#isKnownIncomplete
  }

  /** All warnings, including `lacks`. */
  get warnings(): readonly string[] {
    return [...this.#warnings, ...this.#lacks]
  }

  get infos(): readonly string[] {
    return [...this.#infos]
  }

  /** Throws UNAVAILABLE if samples are missing, unless the caller accepts a partial response. */
  check({ partialResponse = true }: Readonly<{ partialResponse?: PartialResponse }>): void {
    if (partialResponse === true || this.#lacks.size === 0) return
    const causes = this.lacks.join('; ')
    if (partialResponse === false) throw new PromhiveError('UNAVAILABLE', causes)
    if (this.#isKnownIncomplete)
      throw new PromhiveError('UNAVAILABLE', `${causes}. To accept an incomplete result, set partial_response=true`)
  }
}
