// Records which storage uses a set of external labels in a bucket. Thanos knows a server only by its labels, so blocks
// and deletions are filed under them. Only the storage that holds their claim may write there (claimant.ts).
//
//   promhive/claims/‹hash of the labels›/‹node›.json     the claim
//   promhive/claims/‹hash of the labels›/‹node›.probe    the claim's token, written by others to request a renewal
//
// Each node of a hive has its own object, so no two processes of one storage write the same key, and no conditional
// write is needed.
import { utf8Bytes, utf8Text } from '../../../core/base/bytes.ts'
import { count, flag, integer, list, object, text, withDefault } from '../../../core/base/shape.ts'
import { labelsEqual, type Labels } from '../../../core/model/labels.ts'
import { isDamage } from '../../tsdb/block/corrupt.ts'
import { ulidFrom } from '../../tsdb/block/ulid.ts'
import { uploadOf, type Bucket } from '../clients/bucket.ts'
import { putRecord, recordDecoder } from '../clients/records.ts'

export type Claim = Readonly<{
  labels: Labels
  /** The storage's random id. It is in its backups, and whatever replaces the storage takes it over. */
  id: string
  /** The hive's id and the node's number; '' and 0 for a single server. */
  hive: string
  node: number
  /** Grows when a storage replaces another one. Only the claims with the highest term count. */
  term: number
  /** Changes with each renewal. The data directory stores it first, so a copy of the directory soon lacks it. */
  token: string
  renewedMs: number
  /** The server was shut down cleanly, or has other labels now. */
  isStopped: boolean
  /** The operator lets any server take the labels. */
  isReleased: boolean
  /** The last tokens of earlier holders. One that returns finds its token here, and so knows that it was replaced. */
  replaced: readonly string[]
  /**
   * When the labels last passed to an unrelated storage; 0 if they never did. Earlier deletions of series were not
   * meant for that storage's samples. Release 0.5 drops this field when it writes a claim.
   */
  reusedMs?: number
}>

export const claimsPrefix = 'promhive/claims/'
/**
 * A server checks its claim at regular intervals. The claim has expired if it is not renewed within this many intervals
 * after a probe.
 */
export const missedRenewalsMax = 3
/** The default length of that interval. */
export const renewEveryMsUsual = 60_000

export const decodeClaim = recordDecoder<Claim>(
  object({
    labels: list(text),
    id: text,
    hive: text,
    node: count,
    term: count,
    token: text,
    renewedMs: integer,
    isStopped: flag,
    isReleased: flag,
    replaced: list(text),
    reusedMs: withDefault(integer, 0),
  }),
)

/**
 * The id of a new storage (`originalId` is ''), or of a fork: a copy that runs with its own labels. A fork's id begins
 * with that of its first original, the family, so that related storages recognize each other in any bucket.
 */
export function derivedId(originalId: string, random: string): string {
  return originalId === '' ? random : `${familyOf(originalId)}/${random}`
}

export function familyOf(id: string): string {
  return id.split('/')[0]!
}

/** The family of the storage that holds these labels; '' if no claim names one. */
export function familyOfHolder(labels: Labels, claims: readonly Claim[]): string {
  const [holder] = holdersOf(labels, claims)
  return familyOf(holder?.id ?? '')
}

/** When these labels last passed to an unrelated storage; 0 if they never did. */
export function lastReuseMs(labels: Labels, claims: readonly Claim[]): number {
  const [holder] = holdersOf(labels, claims)
  return holder?.reusedMs ?? 0
}

/** The folder with the claims on these labels. */
function prefixOf(labels: Labels): string {
  // A ULID begins with a time, which does not matter here. The rest is a hash of the text
  const timeLetters = 10
  const hash = ulidFrom(0, JSON.stringify(labels)).slice(timeLetters)
  return `${claimsPrefix}${hash}/`
}

export function putClaim(bucket: Bucket, claim: Claim): Promise<void> {
  return putRecord(bucket, `${prefixOf(claim.labels)}${claim.node}.json`, claim)
}

/** Asks the servers that may be running to renew these claims. */
export async function probe(bucket: Bucket, claims: readonly Claim[]): Promise<true> {
  for (const { labels, node, token, isStopped } of claims)
    if (!isStopped) await bucket.put(`${prefixOf(labels)}${node}.probe`, uploadOf(utf8Bytes(token)))
  return true
}

/** Whether someone has asked for a renewal of this very claim. A probe that cannot be read counts as none. */
export async function isProbed(bucket: Bucket, { labels, node, token }: Claim): Promise<boolean> {
  const probedToken = await bucket.get(`${prefixOf(labels)}${node}.probe`).then(utf8Text, () => null)
  return probedToken === token
}

/**
 * Throws as the bucket does. A damaged claim is left out, so that its holder writes it again; the catalog reports it
 * meanwhile.
 */
export async function readClaims(bucket: Bucket, labels: Labels): Promise<Claim[]> {
  const claims: Claim[] = []
  for await (const page of bucket.list(prefixOf(labels)))
    for (const { key } of page.filter((object) => object.key.endsWith('.json')))
      try {
        claims.push(decodeClaim(await bucket.get(key), key))
      } catch (thrown) {
        if (!isDamage(thrown)) throw thrown
      }
  return claims
}

/** The labels that a storage has claimed last; undefined if it has no claim. */
export function lastLabelsOf(id: string, claims: readonly Claim[]): Labels | undefined {
  const [newest] = claims.filter((claim) => claim.id === id).sort((a, b) => b.renewedMs - a.renewedMs)
  return newest?.labels
}

/** One of these claims whose server was running a moment ago, by the clock of this machine. */
export function runningAmong(claims: readonly Claim[], nowMs: number): Claim | undefined {
  const expiredMs = nowMs - missedRenewalsMax * renewEveryMsUsual
  return claims.find(({ isStopped, isReleased, renewedMs }) => !isStopped && !isReleased && renewedMs > expiredMs)
}

/** The claims that count for these labels: that of a single server, or those of a hive's nodes. */
export function holdersOf(labels: Labels, claims: readonly Claim[]): Claim[] {
  const matching = claims.filter((claim) => labelsEqual(claim.labels, labels))
  // Two storages may have taken the same term at once. The hive's id then decides.
  const [top] = matching.toSorted((a, b) => b.term - a.term || (a.hive < b.hive ? -1 : 1))
  return matching.filter(({ term, hive }) => term === top!.term && hive === top!.hive)
}
