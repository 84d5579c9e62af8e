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
  #deletions: readonly Deletion[] = []

  /** @param place where the samples are. */
  constructor(place: keyof typeof reports, deps: KeptSamplesDependencies) {
    this.#place = place
    this.#deps = deps
  }

  report(deletions: readonly Deletion[]): void {
    // Leaves out those that a reported deletion already covers
    const added = missingFrom(this.#deletions, deletions)
    for (const deletion of added) {
      const file = this.#place === 'storage' && { file: `${deletionsPrefix}${deletion.id}.json` }
      this.#deps.logger.warn({ ...file, request: this.#requestOf(deletion) }, reports[this.#place].message)
    }

    if (added.length > 0) this.#show([...this.#deletions, ...added])
  }

  /**
   * Ends the notice for the deletions that the operator has sent again.
   * @param ledger the storage's list of all applied deletions, which also has the reported ones.
   */
  update(ledger: readonly Deletion[]): void {
    if (this.#deletions.length === 0) return

    // `missingFrom(a, b)` returns the deletions of b that a neither has nor covers
    const unreported = missingFrom(this.#deletions, ledger)
    const open = missingFrom(unreported, this.#deletions)
    if (open.length < this.#deletions.length) this.#show(open)
  }

  #show(deletions: readonly Deletion[]): void {
    const { message, manual } = reports[this.#place]
    this.#deletions = deletions
    const requests = deletions.map((deletion) => this.#requestOf(deletion))
    if (requests.length === 0) this.#deps.notices?.remove(message)
    else this.#deps.notices?.add(message, requests, manual)
  }

  #requestOf({ matchers, startMs, endMs }: Deletion): string {
    const selector = `{${matchers.map((matcher) => printMatcher(matcher)).join()}}`
    const match = encodeURIComponent(selector).replaceAll("'", '%27')
    const start = startMs > Number.MIN_SAFE_INTEGER ? `&start=${startMs / 1000}` : ''
    return `curl -g -X POST '${this.#deps.externalUrl}/api/v1/admin/tsdb/delete_series?match[]=${match}${start}&end=${endMs / 1000}'`
  }
}

/** The deletions that match samples of a storage, or may do so because it cannot be read. */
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
      // Usually TOO_LARGE, which ends the search at the second sample
      if (!(thrown instanceof PromhiveError)) throw thrown
      matching.push(deletion)
    }
  }
  return matching
}
