// Changes of a server's external labels. Its blocks keep the labels of their upload, as Thanos expects. Each change is an object in
// promhive/renames/, by which readers give old blocks and deletions the present labels, so that no other code has to know of it.
//
// A reload shows that the server is the same. A start with new labels may also be that of a copy of the data directory. Until the operator
// says which, the server and its partners read the old blocks as its history, which is true of a copy too, but nobody changes them on its
// behalf. A rename ends when the old labels are used again, which also exposes a copy whose original is running.
import { utf8Bytes, utf8Text } from '../base/bytes.ts'
import { messageOf, PromhiveError } from '../base/errors.ts'
import { largest } from '../base/extremes.ts'
import { integer, list, object, text, textOf, type Shape } from '../base/shape.ts'
import { labelPairs, labelsEqual, printLabels, type Labels } from '../model/labels.ts'
import { ulidFrom, ulidTimeMs } from '../tsdb/block/ulid.ts'
import { interned, type HistoryBlock } from './blocks/description.ts'
import { uploadOf, type Bucket } from './buckets/bucket.ts'
import type { Catalog } from './catalog.ts'

const kinds = ['same', 'copy', 'unconfirmed'] as const
/** `untilMs`: the server has uploaded no later samples with the old labels. */
export type Rename = Readonly<{ from: Labels; to: Labels; kind: (typeof kinds)[number]; atMs: number; untilMs: number }>

export const renamesPrefix = 'promhive/renames/'
const kindShape = textOf((kind) => kinds.some((one) => one === kind), 'a kind of rename') as Shape<Rename['kind']>
export const renameShape: Shape<Rename> = object({ from: list(text), to: list(text), kind: kindShape, atMs: integer, untilMs: integer })

export function renameKey({ from, to, kind, atMs }: Rename): string {
  return `${renamesPrefix}${ulidFrom(atMs, JSON.stringify([from, to, kind]))}.json`
}

export function putRename(bucket: Bucket, rename: Rename): Promise<void> {
  return bucket.put(renameKey(rename), uploadOf(utf8Bytes(JSON.stringify(rename) + '\n')))
}

/** @throws PromhiveError STORAGE_CORRUPT that names the file. */
export function decodeRename(bytes: Uint8Array, path: string): Rename {
  try {
    return renameShape(JSON.parse(utf8Text(bytes)), '')
  } catch (thrown) {
    throw new PromhiveError('STORAGE_CORRUPT', `${path} is damaged: ${messageOf(thrown)}`, { path }, thrown)
  }
}

/**
 * Gives the blocks and deletions of a list the present labels of their servers.
 * @param own labels that are known to be in use. @param trusts whether the unconfirmed renames of a server count.
 */
export function renamed(catalog: Catalog, own: Labels = [], trusts: (labels: Labels) => boolean = () => false): Catalog {
  if (catalog.renames.length === 0) return catalog
  const present = new Map([[interned(own), interned(own)]])
  const presentOf = (given: Labels): Labels => {
    const labels = interned(given)
    if (!present.has(labels)) {
      present.set(labels, labels)
      const renames = renamesOf(labels, catalog)
      const isDenied = ({ kind, to, atMs }: Rename): boolean =>
        renames.some((one) => one.kind === 'copy' && presentOf(one.to) === presentOf(to) && (kind !== 'same' || one.atMs >= atMs))
      const valid = renames.filter((rename) => !isDenied(rename))
      const chosen = valid.findLast(({ kind }) => kind === 'same') ?? valid.findLast(({ to }) => trusts(presentOf(to)))
      if (chosen !== undefined) present.set(labels, presentOf(chosen.to))
    }
    return present.get(labels)!
  }
  const shown = new Map<HistoryBlock, HistoryBlock>()
  for (const { block } of [...catalog.entries, ...catalog.damaged]) {
    const labels = presentOf(block.labels)
    shown.set(block, labels === block.labels ? block : { ...block, labels, storedLabels: block.labels })
  }
  return {
    ...catalog,
    entries: catalog.entries.map((entry) => ({ ...entry, block: shown.get(entry.block)! })),
    blocks: catalog.blocks.map((block) => shown.get(block)!),
    damaged: catalog.damaged.map((entry) => ({ ...entry, block: shown.get(entry.block)! })),
    deletions: catalog.deletions.map((deletion) => ({ ...deletion, owner: presentOf(deletion.owner) })),
  }
}

/** The renames of these labels since a server last took them, oldest first; none if they were used after the last one. */
function renamesOf(labels: Labels, { renames, entries, deletions }: Catalog): Rename[] {
  const takenMs = largest(renames.filter(({ to, kind }) => kind !== 'copy' && labelsEqual(to, labels)).map(({ atMs }) => atMs))
  const found = renames.filter(({ from, atMs }) => atMs > takenMs && labelsEqual(from, labels)).sort((a, b) => a.atMs - b.atMs)
  const untilMs = largest(found.flatMap((rename) => (rename.kind === 'copy' ? [] : [rename.untilMs])))
  const isInUse =
    entries.some(({ block }) => block.labels === labels && block.maxTime > untilMs) ||
    deletions.some(({ owner, id }) => labelsEqual(owner, labels) && ulidTimeMs(id) > untilMs)
  return isInUse ? [] : found
}

export function renameQuestion(from: Labels, to: Labels): string {
  const flags = (flag: string, labels: Labels): string[] => Array.from(labelPairs(labels), ([name, value]) => `--${flag}=${name}=${value}`)
  const command = ['promhive tool bucket rename', ...flags('from', from), ...flags('to', to)].join(' ')
  return `this server had the labels ${printLabels(from)}, or is a copy of a server with them. To give it their blocks, run "${command}"; for a copy, add --copy`
}
