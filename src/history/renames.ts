// Changes of a server's external labels. Its blocks keep the labels of their upload, as Thanos expects. Each change is an object in
// promhive/renames/, by which readers give old blocks and deletions the present labels, so that no other code has to know of it.
//
// A server cannot tell whether it is the original: it may run on a copy of the data directory or on a backup, or have had another one's
// labels by mistake. Until the operator decides, it and its partners read the old blocks as its history, which is true of a copy too, but
// nobody changes them on its behalf. A rename ends when the old labels are used again, which also exposes a copy whose original is running.
import { utf8Bytes, utf8Text } from '../base/bytes.ts'
import { messageOf, PromhiveError } from '../base/errors.ts'
import { shellWord } from '../base/escapes.ts'
import { integer, list, object, text, textOf, type Shape } from '../base/shape.ts'
import { labelPairs, printLabels, type Labels } from '../model/labels.ts'
import { ulidFrom } from '../tsdb/block/ulid.ts'
import { uploadOf, type Bucket } from './buckets/bucket.ts'

/** `occupied`: another server had blocks with the new labels. This is usually a mistake, so neither blocks nor deletions move. */
const kinds = ['same', 'copy', 'unconfirmed', 'occupied'] as const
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

export function renameCommand(from: Labels, to: Labels): string {
  const flags = (flag: string, labels: Labels): string[] =>
    Array.from(labelPairs(labels), ([name, value]) => shellWord(`--${flag}=${name}=${value}`))
  return ['promhive tool bucket rename', ...flags('from', from), ...flags('to', to)].join(' ')
}

export function renameQuestion(from: Labels, to: Labels): string {
  return `this server had the labels ${printLabels(from)}, or is a copy of a server with them. If their blocks are its own, run "${renameCommand(from, to)}" with the --objstore.config-file of this server; if they are another server's, add --copy`
}

export function duplicateWarning(from: Labels, to: Labels): string {
  return `queries count samples twice if ${printLabels(from)} and ${printLabels(to)} are one server, or one was restored from the other. Finish a change of labels on all nodes and replicas. If this message stays, run "${renameCommand(from, to)}" with the --objstore.config-file of this server; if they are two servers, add --copy`
}
