// Deletions in a bucket. Its blocks never change, so each request of the admin API is an object of its own, which every
// reader applies:
//
//   promhive/deletions/‹id›.json   { "id", "owner": [name, value, …], "ofAllServers", "matchers", "startMs", "endMs" }
//
// People delete wrong samples in order to write correct ones. A block with samples that were written after a deletion
// is exempt from it. It says so in a hint of its meta.json, with a time range, so that the hint stays true when the
// block is merged with its neighbours.
//
// A deletion's id is a ULID, so ids sort by time. Its `owner` is the external labels of the server that got the
// request. It applies to the blocks with these labels, or with `ofAllServers` to all blocks.
//
// A request is stored only in the bucket that it was made for. Another bucket may have years of samples under the same
// labels, as from a Thanos sidecar, which the operator could not see when sending the request.
import { flag, integer, list, object, text, textOf, type Shape } from '../../core/base/shape.ts'
import { difference, overlap, rangeOf, type ClosedRange } from '../../core/base/time/closed-ranges.ts'
import { labelsEqual, labelValue, type Labels } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { compileMatchers, type CompiledMatcher } from '../../core/model/matching.ts'
import { ulidTimeMs } from '../tsdb/block/ulid.ts'
import type { HistoryBlock } from './blocks/description.ts'
import type { Bucket } from './clients/bucket.ts'
import { putRecord, recordDecoder } from './clients/records.ts'
import { beforeWindow } from './points.ts'
import type { Exemption } from './blocks/exemptions.ts'
import { withoutSeams } from './blocks/older-exemptions.ts'
import type { Deletion } from '../../../protocols/bus/history-messages.ts'

/** Returns the deleted times of a series. */
export type DeletedTimes = (labels: Labels) => readonly ClosedRange[]

export const deletionsPrefix = 'promhive/deletions/'

const matcherShape = object({
  name: text,
  kind: textOf((kind) => ['=', '!=', '=~', '!~'].includes(kind), 'an operator'),
  value: text,
})
export const deletionShape: Shape<Deletion> = object({
  id: text,
  owner: list(text),
  ofAllServers: flag,
  matchers: list(matcherShape as Shape<Matcher>),
  startMs: integer,
  endMs: integer,
})

export function putDeletion(bucket: Bucket, deletion: Deletion): Promise<void> {
  return putRecord(bucket, `${deletionsPrefix}${deletion.id}.json`, deletionShape(deletion, ''))
}

export const decodeDeletion = recordDecoder((value, path) => {
  const deletion = deletionShape(value, path)
  if (compileMatchers(deletion.matchers).length === 0) throw new Error('it has no matchers')
  return deletion
})

/** A cache, because each query tests each block against all deletions. */
const compiledMatchers = new WeakMap<readonly Matcher[], readonly CompiledMatcher[]>()

/**
 * Returns a test of whether a series matches the deletion. @param external labels that count as those of each series.
 */
export function seriesTest(
  { matchers }: Pick<Deletion, 'matchers'>,
  external: Labels = [],
): (labels: Labels) => boolean {
  const compiled = compiledMatchers.getOrInsertComputed(matchers, () => compileMatchers(matchers))
  return (labels) =>
    compiled.every((matcher) => matcher.matches(labelValue(external, matcher.name) || labelValue(labels, matcher.name)))
}

/**
 * What is deleted in a block; null if no deletion applies to it. A block with a `resolutionMs` above 0 has downsampled
 * points, each of which is deleted if any time of its window is.
 * @param shownAs the labels of other servers that show the block's series as their own, so that their deletions apply.
 */
export function deletedIn(
  block: HistoryBlock,
  deletions: readonly Deletion[],
  shownAs: readonly Labels[] = [],
): DeletedTimes | null {
  const { resolutionMs } = block
  const isRaw = resolutionMs === 0
  // Extends a range to whole windows of downsampled points
  const widened = ({ startMs, endMs }: ClosedRange): ClosedRange => ({
    startMs: beforeWindow(startMs, resolutionMs) + 1,
    endMs: beforeWindow(endMs, resolutionMs) + resolutionMs,
  })

  const applicable = deletions.flatMap((deletion) => {
    const range = overlap(deletion, rangeOf(block))
    const isOwn = isOwnerOf(block, deletion, shownAs)
    if (range === null || !(isOwn || deletion.ofAllServers)) return []

    // The deletion applies only through `shownAs`, as when the other server of an HA pair has made it
    const isOfPartner = isOwn && !isOwnerOf(block, deletion)
    const exempt = [
      ...exemptionsFrom(deletion.id, block),
      ...(isOfPartner ? rewrittenAfter(deletion, block, deletions) : []),
    ]
    // Seams are small gaps between exemptions, which would delete the downsampled points on both sides
    const ranges = difference([range], isRaw ? exempt : withoutSeams(exempt))
    return [
      {
        // A server's queries show external labels only on the series of other servers, and its matchers see the same
        matches: seriesTest(deletion, isOwn ? [] : block.labels),
        ranges: isRaw ? ranges : ranges.map(widened),
      },
    ]
  })

  if (applicable.length === 0) return null
  return (labels) => applicable.flatMap(({ matches, ranges }) => (matches(labels) ? ranges : []))
}

/**
 * Further exemptions of a block from a partner's deletion. Each server of an HA pair gets the request: say the partner
 * stores deletion A, and then the block's server stores B, with equal matchers. Samples that were written again are
 * marked as exempt from B. They are newer than A too, so A must spare them as well.
 * Returns those exemptions from B, relabelled as exemptions from A.
 */
function rewrittenAfter(
  { id, matchers }: Deletion,
  { exemptions = [] }: HistoryBlock,
  deletions: readonly Deletion[],
): Exemption[] {
  return exemptions.flatMap((exemption) => {
    if (exemption.id <= id) return []
    const later = deletions.find((candidate) => candidate.id === exemption.id)
    if (later === undefined || JSON.stringify(later.matchers) !== JSON.stringify(matchers)) return []
    const range = overlap(later, exemption)
    return range === null ? [] : [{ id, ...range }]
  })
}

/**
 * Whether a deletion counts as one of the block's own server.
 *
 * A server that began as a copy of another reads the older blocks of that original as its own. `sharedBy` then names
 * the original, whose deletions count if they were made by `untilMs`, or came with the copied data (`isInherited`). In
 * other blocks, inherited deletions do not count, because they may be another server's.
 */
function isOwnerOf(
  { labels, sharedBy }: HistoryBlock,
  { id, owner, isInherited }: Deletion,
  shownAs: readonly Labels[] = [],
): boolean {
  const original = sharedBy?.find((candidate) => labelsEqual(owner, candidate.labels))
  if (original !== undefined) return isInherited === true || ulidTimeMs(id) <= original.untilMs
  if (isInherited === true) return false
  return labelsEqual(owner, labels) || shownAs.some((other) => labelsEqual(owner, other))
}

/**
 * Whether blocks may be merged. Where only one of them is exempt from a deletion, their samples could no longer be told
 * apart.
 */
export function haveSameExemptions(blocks: readonly HistoryBlock[]): boolean {
  const isShared = (exemption: Exemption, block: HistoryBlock): boolean => {
    const common = overlap(exemption, rangeOf(block))
    return common === null || difference([common], exemptionsFrom(exemption.id, block)).length === 0
  }
  return blocks.every(({ exemptions = [] }) =>
    exemptions.every((exemption) => blocks.every((block) => isShared(exemption, block))),
  )
}

/**
 * The exemptions of a block that is merged from `parents`: its whole range, except where a parent was not exempt. So
 * gaps between parents are exempt too, or downsampled points that reach into a gap would count as deleted.
 */
export function mergedExemptions(parents: readonly HistoryBlock[], range: ClosedRange): Exemption[] {
  const ids = new Set(parents.flatMap(({ exemptions = [] }) => exemptions.map(({ id }) => id)))
  return [...ids].flatMap((id) => {
    const affected = parents.flatMap((block) => difference([rangeOf(block)], exemptionsFrom(id, block)))
    return difference([range], affected).map((exempt) => ({ id, ...exempt }))
  })
}

function exemptionsFrom(id: string, { exemptions = [] }: HistoryBlock): Exemption[] {
  return exemptions.filter((exemption) => exemption.id === id)
}
