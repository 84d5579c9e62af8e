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
const matchKinds: readonly MatchKind[] = ['=', '=~', '!=', '!~']
const noBytes = new Uint8Array(0)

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
const meshType = file<{ silence: Uint8Array; expiresAt: Timestamp; remember: Timestamp }>('MeshSilence')
const silenceType = file<SilenceMessage>('Silence')

type MatcherMessage = Readonly<{ type: number; name: string; value: string }>
type SilenceMessage = {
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
  /** The encoded fields that the definition above lacks. */
  $unknowns?: Uint8Array[]
}

/** @throws PromhiveError DECODE */
export function decodeSilence(message: Uint8Array): MeshSilence {
  const mesh = meshType.decode(message)
  const decoded = mesh.silence.length === 0 ? null : silenceType.decode(mesh.silence)
  if (decoded === null || decoded.id === '') throw new PromhiveError('DECODE', 'invalid state')

  const startsAtNs = timestampToNs(decoded.startsAt)
  const endsAtNs = timestampToNs(decoded.endsAt)
  const updatedAtNs = timestampToNs(decoded.updatedAt)
  // Before 0.15, author and comment were in a list
  const [legacyComment] = decoded.comments
  const silence: Silence = {
    id: decoded.id,
    createdBy: legacyComment?.author ?? decoded.createdBy,
    comment: legacyComment?.comment ?? decoded.comment,
    matcherSets: decodeMatcherSets(decoded),
    startsAtMs: nsToMs(startsAtNs),
    endsAtMs: nsToMs(endsAtNs),
    updatedAtMs: nsToMs(updatedAtNs),
    annotations: Object.fromEntries(decoded.annotations.map(({ name, value }) => [name, value])),
  }

  return {
    silence,
    startsAtNs,
    endsAtNs,
    updatedAtNs,
    unknown: decoded.$unknowns === undefined ? noBytes : Uint8Array.from(Buffer.concat(decoded.$unknowns)),
    expiresAtNs: timestampToNs(mesh.expiresAt),
    rememberNs: timestampToNs(mesh.remember),
  }
}

function decodeMatcherSets({ matcherSets, matchers }: SilenceMessage): Matcher[][] {
  if (matcherSets.length > 0) return matcherSets.map((set) => set.matchers.map(decodeMatcher))

  // Peers before 0.32 send no sets, but only the matchers of a single one
  return matchers.length > 0 ? [matchers.map(decodeMatcher)] : []
}

function decodeMatcher({ type, name, value }: MatcherMessage): Matcher {
  const kind = matchKinds[type]
  if (kind === undefined) throw new PromhiveError('DECODE', `proto: unknown matcher type "${type}"`)
  return { name, kind, value }
}

/** Writes the silence preceded by its length, the format of files and messages. */
export const encodeSilence = (mesh: MeshSilence): Uint8Array =>
  encodeDelimited(encodeMesh(mesh, { hasAllFields: true }))

/** The size that Alertmanager compares with its limit: without the length, and with the matchers counted once. */
export const silenceBytes = (mesh: MeshSilence): number => encodeMesh(mesh, { hasAllFields: false }).length

/** @param hasAllFields false leaves out `remember` and the old field for matchers, which the limit ignores. */
function encodeMesh(mesh: MeshSilence, { hasAllFields }: Readonly<{ hasAllFields: boolean }>): Uint8Array {
  const { silence } = mesh
  const matcherSets = silence.matcherSets.map((set) => ({
    matchers: set.map(({ name, kind, value }) => ({ type: matchKinds.indexOf(kind), name, value })),
  }))

  const knownFields = silenceType.encode({
    ...silence,
    matchers: hasAllFields ? matcherSets[0]?.matchers : [],
    startsAt: nsToTimestamp(mesh.startsAtNs),
    endsAt: nsToTimestamp(mesh.endsAtNs),
    updatedAt: nsToTimestamp(mesh.updatedAtNs),
    annotations: Object.entries(silence.annotations).map(([name, value]) => ({ name, value })),
    matcherSets,
  })
  return meshType.encode({
    silence: Buffer.concat([knownFields, mesh.unknown]),
    expiresAt: nsToTimestamp(mesh.expiresAtNs),
    remember: hasAllFields && mesh.rememberNs > 0n ? nsToTimestamp(mesh.rememberNs) : null,
  })
}
