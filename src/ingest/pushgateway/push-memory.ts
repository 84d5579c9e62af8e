// Counts the memory of pushed metrics. The estimates are measured, and include what a scrape and a save of the metrics
// need for a moment.
import { PromhiveError } from '../../core/base/errors.ts'
import { memoryExcess } from '../../core/base/memory/client-memory.ts'
import { limitForTenant } from '../../core/base/memory/tenant-reserve.ts'
import type { PushedFamily } from '../../../protocols/exposition/families.ts'
import type { GroupLabels } from './grouping.ts'

/** The memory of one group, family, series or string, apart from what grows with its content. */
const fixedBytes = { group: 3_000, family: 900, series: 350, text: 40 }
const bytesPerCharacter = 5
/** The encoded values of a histogram become a line for each bucket. */
const bytesPerValueByte = 16

/**
 * The same series take more bytes as their counts rise. So an existing group may grow by this share, as long as the
 * total exceeds the limit by no more than the same share.
 */
const slackShare = 1 / 16

const textBytes = (text: string): number => fixedBytes.text + bytesPerCharacter * text.length

/**
 * Estimates the memory of a group with these families, whether or not their series already have the labels that the
 * store adds.
 */
export function groupBytes(groupLabels: GroupLabels, families: readonly PushedFamily[]): number {
  const groupLabelBytes = [...groupLabels].reduce((sum, [name, value]) => sum + textBytes(name) + textBytes(value), 0)
  const isAddedByStore = (name: string, value: string): boolean =>
    groupLabels.has(name) || (name === 'instance' && value === '')

  // The group's labels count three times: for the group, push_time_seconds and push_failure_time_seconds
  let bytes = fixedBytes.group + 3 * groupLabelBytes
  for (const { name, help, unit, metrics } of families) {
    bytes += fixedBytes.family + textBytes(name) + textBytes(help) + textBytes(unit)
    for (const { labels, rest: encodedValues } of metrics) {
      bytes += fixedBytes.series + name.length + groupLabelBytes + bytesPerValueByte * encodedValues.length
      for (let i = 0; i < labels.length; i += 2) {
        const labelName = labels[i]!
        const labelValue = labels[i + 1]!
        if (!isAddedByStore(labelName, labelValue)) bytes += textBytes(labelName) + textBytes(labelValue)
      }
    }
  }
  return bytes
}

/**
 * Tracks memory by group and by owner: the group's tenant, or else its job. The last part of the memory is reserved for
 * owners that use little, so that one careless job cannot block all others.
 */
export class PushMemory {
  readonly #bytesMax: number
  readonly #groups = new Map<string, Readonly<{ owner: string; bytes: number }>>()
  readonly #bytesByOwner = new Map<string, number>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get usedBytes(): number {
    return this.#bytes
  }

  /** Whether a group may have this size. A group that does not grow always fits, so that existing jobs keep working. */
  fits(key: string, owner: string, bytes: number): boolean {
    const previousBytes = this.#groups.get(key)?.bytes ?? 0
    const growth = bytes - previousBytes
    if (growth <= 0) return true

    const totalBytes = this.#bytes + growth
    const isWithinSlack = growth <= previousBytes * slackShare && totalBytes <= this.#bytesMax * (1 + slackShare)
    if (isWithinSlack) return true

    // `limitForTenant` is the total that this owner may fill up to, which is lower if it uses much itself.
    const ownerBytes = (this.#bytesByOwner.get(owner) ?? 0) + growth
    return totalBytes <= limitForTenant(this.#bytesMax, ownerBytes)
  }

  refusal(): PromhiveError {
    const reason = memoryExcess('all pushed metrics', this.#bytesMax)
    return new PromhiveError(
      'TOO_LARGE',
      `cannot store the push: ${reason}. Delete groups, push fewer series, or raise the limit`,
    )
  }

  set(key: string, owner: string, bytes: number): void {
    this.delete(key)
    this.#charge(owner, bytes)
    this.#groups.set(key, { owner, bytes })
  }

  delete(key: string): void {
    const previous = this.#groups.get(key)
    if (previous !== undefined) this.#charge(previous.owner, -previous.bytes)
    this.#groups.delete(key)
  }

  #charge(owner: string, growth: number): void {
    const bytes = (this.#bytesByOwner.get(owner) ?? 0) + growth
    if (bytes === 0) this.#bytesByOwner.delete(owner)
    else this.#bytesByOwner.set(owner, bytes)
    this.#bytes += growth
  }
}
