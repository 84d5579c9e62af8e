// `bucket release`: lets another server take the external labels of one that is gone
// (src/storage/bucket/identity/claimant.ts).
//
// A server may write under its external labels only while it holds their claim, an object in the bucket. Each node of a
// hive has one. This command checks that the holders have stopped, and marks their claims as released.
import { PromhiveError } from '../../core/base/errors.ts'
import {
  holdersOf,
  probe,
  putClaim,
  readClaims,
  renewEveryMsUsual,
  runningAmong,
  type Claim,
} from '../../storage/bucket/identity/claims.ts'
import { lineageOf } from '../../storage/bucket/identity/lineage.ts'
import { isKnown } from '../../storage/bucket/identity/rename-check.ts'
import { labelsEqual, printLabels, type Labels } from '../../core/model/labels.ts'
import { externalLabels } from './bucket-upload.ts'
import type { OpenedBucket } from './bucket.ts'
import { exitCodes } from './check/io.ts'

export type ReleaseFlags = Readonly<{ label: Readonly<Record<string, string>>; dryRun: boolean; force: boolean }>

type CheckFlags = Pick<ReleaseFlags, 'dryRun' | 'force'>

type Liveness = Readonly<{ kind: 'stopped' } | { kind: 'running' | 'unknown'; claim: Claim }>

/** Long enough for a running server to check its claim once, and so to find the probe (see `livenessOf`). */
const probeWaitMs = 1.5 * renewEveryMsUsual
const pollEveryMs = 5_000

/** `opened.catalog` lists the blocks and claims that the bucket had when it was opened. Returns the exit code. */
export async function releaseLabels(
  opened: OpenedBucket,
  flags: ReleaseFlags,
  print: (line: string) => void,
): Promise<number> {
  const { bucket, catalog } = opened
  const labels = externalLabels(flags.label, 'release', 'label')
  const name = printLabels(labels)
  if (!isKnown(labels, catalog))
    throw new PromhiveError('NOT_FOUND', `cannot release ${name}: no server has had exactly these labels`)

  const holders = holdersOf(labels, catalog.claims)
  await refuseIfRunning(`release ${name}`, holders, opened, flags, print)

  const claims = await claimsToRelease(labels, holders, opened, flags, print)

  if (flags.dryRun) {
    print(`the next server with the labels ${name} would take their blocks and deletions; nothing is changed`)
    return exitCodes.success
  }

  // Thanos' sidecar and releases before 0.5 make no claims, so their labels are released by an empty one
  const unclaimed: Omit<Claim, 'isReleased'> = {
    labels,
    id: '',
    hive: '',
    node: 0,
    term: 0,
    token: '',
    renewedMs: 0,
    isStopped: true,
    replaced: [],
  }
  for (const claim of claims.length === 0 ? [unclaimed] : claims) await putClaim(bucket, { ...claim, isReleased: true })
  print(
    `the next server with the labels ${name} takes their blocks and deletions; a running one notices this within a minute`,
  )
  return exitCodes.success
}

/**
 * Usually the claims of `holders`. But their server may since have changed to other labels, under which it is called
 * the successor. If the successor has stopped, its claims are released too; if it is running, it keeps them.
 */
async function claimsToRelease(
  labels: Labels,
  holders: readonly Claim[],
  opened: OpenedBucket,
  flags: CheckFlags,
  print: (line: string) => void,
): Promise<Claim[]> {
  const { catalog } = opened
  // The server's latest labels. With Infinity as the time, even a change that is still in its waiting period counts
  const latestLabels = lineageOf(catalog, Infinity).presentOf(labels)
  const successors = labelsEqual(latestLabels, labels) ? [] : holdersOf(latestLabels, catalog.claims)
  const successor = await livenessOf(successors, opened, flags, print)
  if (successor.kind === 'unknown')
    print(
      `warning: a server with the labels ${printLabels(latestLabels)} may be running. Only a run without --dry-run and --force checks that`,
    )
  const isSuccessorRunning = successor.kind === 'running'
  if (isSuccessorRunning)
    print(
      `${printLabels(latestLabels)} keeps running, and reads its past from the blocks of ${printLabels(labels)} until their next owner removes them`,
    )

  // The next server takes over the storage id in a released claim. Clear the id if the successor still runs under it
  return isSuccessorRunning ? holders.map((claim) => ({ ...claim, id: '' })) : [...holders, ...successors]
}

/** Throws if a holder of these claims may be running. @param action completes "cannot …" in the message. */
export async function refuseIfRunning(
  action: string,
  claims: readonly Claim[],
  opened: OpenedBucket,
  flags: CheckFlags,
  print: (line: string) => void,
): Promise<void> {
  if (flags.force) return
  const liveness = await livenessOf(claims, opened, flags, print)
  if (liveness.kind === 'stopped') return

  const server = `a server with the labels ${printLabels(liveness.claim.labels)}`
  if (liveness.kind === 'unknown')
    throw new PromhiveError(
      'UNAVAILABLE',
      `cannot ${action}: ${server} may be running, which only a run without --dry-run can check. If it is gone, add --force`,
    )

  const evidence = `${server} was running at ${new Date(liveness.claim.renewedMs).toISOString()}`
  throw new PromhiveError(
    'UNAVAILABLE',
    `cannot ${action}: ${evidence}. Stop it, and wait three minutes or add --force`,
  )
}

/**
 * Whether a holder of these claims is running. An idle server renews its claim only when it finds a probe in the
 * bucket, so this writes one and waits. A dry run may not write, and gives `unknown`; --force assumes `stopped`.
 */
async function livenessOf(
  claims: readonly Claim[],
  { bucket, ports: { clock } }: OpenedBucket,
  { dryRun, force }: CheckFlags,
  print: (line: string) => void,
): Promise<Liveness> {
  const activeClaims = claims.filter(({ isStopped, isReleased }) => !isStopped && !isReleased)
  // A recent renewal shows that the holder is running, without a probe
  let running = runningAmong(activeClaims, clock.nowMs())
  if (running !== undefined) return { kind: 'running', claim: running }
  if (activeClaims.length === 0 || force) return { kind: 'stopped' }
  if (dryRun) return { kind: 'unknown', claim: activeClaims[0]! }

  const { labels } = activeClaims[0]!
  print(`waiting up to ${probeWaitMs / 1000} seconds to see whether ${printLabels(labels)} is running`)
  await probe(bucket, activeClaims)
  // A claim was renewed if its time is none of those from before the probe
  const isRenewed = (claim: Claim): boolean =>
    !claim.isStopped && !claims.some(({ renewedMs }) => renewedMs === claim.renewedMs)
  for (let waitedMs = 0; running === undefined && waitedMs < probeWaitMs; waitedMs += pollEveryMs) {
    await clock.sleep(pollEveryMs)
    running = holdersOf(labels, await readClaims(bucket, labels)).find(isRenewed)
  }
  return running === undefined ? { kind: 'stopped' } : { kind: 'running', claim: running }
}
