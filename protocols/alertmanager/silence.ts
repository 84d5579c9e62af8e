// Silences in the format in which Alertmanagers store and send them: MeshSilence of silence.proto, since 0.15.
// Matchers are written twice: as sets, and the first set again in the old field for peers before 0.32.
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Matcher, MatchKind } from '../../src/core/model/matcher.ts'
import { protoFile } from '../proto-file.ts'
import { encodeDelimited } from './delimited.ts'
import { nsToMs, nsToTimestamp, timestampMessage, timestampToNs, type Timestamp } from './timestamp.ts'

export type Silence = Readonly<{
  id: string
  /** An alert is silenced if all matchers of at least one set match it. API v2 can express only one set. */
  matcherSets: readonly (readonly Matcher[])[]
  startsAtMs: number
  endsAtMs: number
  updatedAtMs: number
  createdBy: string
  comment: string
  annotations: Readonly<Record<string, string>>
}>

/**
 * A silence with the fields that only peers need. Times are nanoseconds; the times in `silence` are the same, rounded
 * down to milliseconds.
 */
export type MeshSilence = Readonly<{
  silence: Silence
  startsAtNs: bigint
  endsAtNs: bigint
  updatedAtNs: bigint
  /** When the silence may be deleted. */
  expiresAtNs: bigint
  /**
   * Until when a peer may still send an older version of the silence, which must then be recognized as outdated; 0 if
   * no known older version expires later than this one.
   */
  rememberNs: bigint
  /** Fields that only newer peers know, unchanged. */
  unknown: Uint8Array
}>

/** The index of each kind is the `type` of a Matcher message. */
const kinds: readonly MatchKind[] = ['=', '=~', '!=', '!~']
const nothing = new Uint8Array(0)

const file = protoFile(`
  message MeshSilence {
    bytes silence = 1;          // a Silence, to which its unknown fields are appended
    Timestamp expires_at = 2;   // when the silence may be deleted
    Timestamp remember = 100;   // a field of Promhive that other programs ignore
  }
  message Silence {
    string id = 1; repeated Matcher matchers = 2; Timestamp starts_at = 3; Timestamp ends_at = 4; Timestamp updated_at = 5;
    repeated Comment comments = 7;   // before 0.15
    string created_by = 8; string comment = 9; repeated Annotation annotations = 10; repeated MatcherSet matcher_sets = 11;
  }
  message MatcherSet { repeated Matcher matchers = 1; }
  message Matcher { uint32 type = 1; string name = 2; string value = 3; }
  message Comment { string author = 1; string comment = 2; }
  message Annotation { string name = 1; string value = 2; }
  ${timestampMessage}
`)
type MatcherMessage = Readonly<{ type: number; name: string; value: string }>
const meshType = file<{ silence: Uint8Array; expiresAt: Timestamp; remember: Timestamp }>('MeshSilence')
const silenceType = file<{
  id: string
  matchers: MatcherMessage[]
  startsAt: Timestamp
  endsAt: Timestamp
  updatedAt: Timestamp
  comments: { author: string; comment: string }[]
  createdBy: string
  comment: string
  annotations: { name: string; value: string }[]
  matcherSets: { matchers: MatcherMessage[] }[]
  $unknowns?: Uint8Array[]
}>('Silence')

/** @throws PromhiveError DECODE */
export function decodeSilence(message: Uint8Array): MeshSilence {
  const mesh = meshType.decode(message)
  const read = mesh.silence.length === 0 ? null : silenceType.decode(mesh.silence)
  if (read === null || read.id === '') throw new PromhiveError('DECODE', 'invalid state')
  const startsAtNs = timestampToNs(read.startsAt)
  const endsAtNs = timestampToNs(read.endsAt)
  const updatedAtNs = timestampToNs(read.updatedAt)
  // Peers before 0.32 send no sets. The message itself then serves as the only set, because it has `matchers` too.
  const sets = read.matcherSets.length > 0 ? read.matcherSets : read.matchers.length > 0 ? [read] : []
  const silence: Silence = {
    id: read.id,
    createdBy: read.comments[0]?.author ?? read.createdBy,
    comment: read.comments[0]?.comment ?? read.comment,
    matcherSets: sets.map(({ matchers }) => matchers.map(matcherOf)),
    startsAtMs: nsToMs(startsAtNs),
    endsAtMs: nsToMs(endsAtNs),
    updatedAtMs: nsToMs(updatedAtNs),
    annotations: Object.fromEntries(read.annotations.map(({ name, value }) => [name, value])),
  }
  return {
    silence,
    startsAtNs,
    endsAtNs,
    updatedAtNs,
    unknown: read.$unknowns === undefined ? nothing : Uint8Array.from(Buffer.concat(read.$unknowns)),
    expiresAtNs: timestampToNs(mesh.expiresAt),
    rememberNs: timestampToNs(mesh.remember),
  }
}

function matcherOf({ type, name, value }: MatcherMessage): Matcher {
  const kind = kinds[type]
  if (kind === undefined) throw new PromhiveError('DECODE', `proto: unknown matcher type "${type}"`)
  return { name, kind, value }
}

/** Writes the silence preceded by its length, the format of files and messages. */
export const encodeSilence = (mesh: MeshSilence): Uint8Array => encodeDelimited(encodeMesh(mesh, { whole: true }))

/** The size that Alertmanager compares with its limit: without the length, and with the matchers counted once. */
export const silenceBytes = (mesh: MeshSilence): number => encodeMesh(mesh, { whole: false }).length

/** @param whole false leaves out the old field for matchers and `remember`, which do not count towards the limit. */
function encodeMesh(mesh: MeshSilence, { whole }: Readonly<{ whole: boolean }>): Uint8Array {
  const { silence } = mesh
  const matcherSets = silence.matcherSets.map((set) => ({
    matchers: set.map(({ name, kind, value }) => ({ type: kinds.indexOf(kind), name, value })),
  }))
  const known = silenceType.encode({
    ...silence,
    matchers: whole ? matcherSets[0]?.matchers : [],
    startsAt: nsToTimestamp(mesh.startsAtNs),
    endsAt: nsToTimestamp(mesh.endsAtNs),
    updatedAt: nsToTimestamp(mesh.updatedAtNs),
    annotations: Object.entries(silence.annotations).map(([name, value]) => ({ name, value })),
    matcherSets,
  })
  return meshType.encode({
    silence: Buffer.concat([known, mesh.unknown]),
    expiresAt: nsToTimestamp(mesh.expiresAtNs),
    remember: whole && mesh.rememberNs > 0n ? nsToTimestamp(mesh.rememberNs) : null,
  })
}
