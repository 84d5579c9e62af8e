// Warns the operator of samples that match a deletion, but were kept because it may not have been meant for them. These
// are local samples if the storage has missed a deletion, and samples in a bucket that was attached after a deletion.
// The warning has the request that deletes them.
import { manualTopics, type ManualTopic } from '../../../../protocols/http/manual-topics.ts'
import type { Deletion } from '../../../../protocols/bus/history-messages.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { printMatcher } from '../../../promql/print.ts'
import { missingFrom } from '../../shards/shared/ledger.ts'
import { operations, type SeriesHolders } from '../../shards/shared/operations.ts'
import { deletionsPrefix } from '../deletions.ts'

export type KeptSamplesDependencies = Readonly<{
  logger: Logger
  /** Shows messages to the operator until they are removed. */
  notices?:
    | Readonly<{ add(text: string, details: readonly string[], manual: ManualTopic): void; remove(text: string): void }>
    | undefined
  externalUrl: string
}>

const reports = {
  storage: {
    message:
      'Local samples match a deletion in the bucket, but are kept, because they may have been written after it. ' +
      'To delete them, send delete_series again.',
    manual: manualTopics.keptSamples,
  },
  bucket: {
    message:
      'Deletions from before this server used this bucket do not apply to the samples in it. ' +
      'To delete those too, preview them, and send delete_series again.',
    manual: manualTopics.earlierDeletions,
  },
} as const

export class KeptSamples {
  readonly #place: keyof typeof reports
  readonly #deps: KeptSamplesDependencies
  /** The deletions that the notice lists. */
  #reported: readonly Deletion[] = []

  /** @param place where the samples are. */
  constructor(place: keyof typeof reports, deps: KeptSamplesDependencies) {
    this.#place = place
    this.#deps = deps
  }

  report(deletions: readonly Deletion[]): void {
    // Leaves out the deletions that a reported one already covers
    const added = missingFrom(this.#reported, deletions)
    for (const deletion of added) {
      const fileField = this.#place === 'storage' ? { file: `${deletionsPrefix}${deletion.id}.json` } : {}
      this.#deps.logger.warn({ ...fileField, request: this.#deleteCommand(deletion) }, reports[this.#place].message)
    }

    if (added.length > 0) this.#showNotice([...this.#reported, ...added])
  }

  /**
   * Ends the notice for the deletions that the operator has sent again.
   * @param ledger the storage's list of all applied deletions, which also has the reported ones.
   */
  update(ledger: readonly Deletion[]): void {
    if (this.#reported.length === 0) return

    // The entries of the ledger that the reported deletions neither have nor cover
    const unreported = missingFrom(this.#reported, ledger)
    // The reported deletions that none of those entries covers
    const remaining = missingFrom(unreported, this.#reported)
    if (remaining.length < this.#reported.length) this.#showNotice(remaining)
  }

  #showNotice(deletions: readonly Deletion[]): void {
    const { message, manual } = reports[this.#place]
    this.#reported = deletions
    const requests = deletions.map((deletion) => this.#deleteCommand(deletion))
    if (requests.length === 0) this.#deps.notices?.remove(message)
    else this.#deps.notices?.add(message, requests, manual)
  }

  #deleteCommand({ matchers, startMs, endMs }: Deletion): string {
    const selector = `{${matchers.map((matcher) => printMatcher(matcher)).join()}}`
    const match = encodeURIComponent(selector).replaceAll("'", '%27')
    const hasStart = startMs > Number.MIN_SAFE_INTEGER
    const start = hasStart ? `&start=${startMs / 1000}` : ''
    const parameters = `match[]=${match}${start}&end=${endMs / 1000}`
    return `curl -g -X POST '${this.#deps.externalUrl}/api/v1/admin/tsdb/delete_series?${parameters}'`
  }
}

/**
 * The deletions that match samples of a storage, or may do so because it cannot be read.
 * @param holders the workers or nodes with the storage's shards.
 */
export async function matchingSamples(
  holders: Pick<SeriesHolders, 'requestAll'>,
  deletions: readonly Deletion[],
): Promise<Deletion[]> {
  const matching: Deletion[] = []
  for (const deletion of deletions) {
    const { matchers, startMs, endMs } = deletion
    try {
      const request = { matchers, startMs, endMs, samplesMax: 1, isInternal: true }
      const series = await holders.requestAll(operations.samples, request)
      if (series.flat().some(({ times }) => times.length > 0)) matching.push(deletion)
    } catch (thrown) {
      // The error is usually TOO_LARGE: with a limit of one sample, the search ends as soon as it finds a second
      if (!(thrown instanceof PromhiveError)) throw thrown
      matching.push(deletion)
    }
  }
  return matching
}
