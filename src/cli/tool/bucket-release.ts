// `bucket release`: lets another server take the external labels of one that is gone (src/history/identity/claimant.ts).
import { PromhiveError } from '../../base/errors.ts'
import { holdersOf, putClaim, runningAmong, type Claim } from '../../history/identity/claims.ts'
import { lineageOf } from '../../history/identity/lineage.ts'
import { isKnown } from '../../history/identity/rename-check.ts'
import { labelsEqual, printLabels } from '../../model/labels.ts'
import { externalLabels } from './bucket-upload.ts'
import type { OpenedBucket } from './bucket.ts'
import { exitCodes } from './check/io.ts'

export type ReleaseFlags = Readonly<{ label: Readonly<Record<string, string>>; dryRun: boolean; force: boolean }>

export async function releaseLabels(
  { bucket, catalog, ports }: OpenedBucket,
  flags: ReleaseFlags,
  print: (line: string) => void,
): Promise<number> {
  const labels = externalLabels(flags.label, 'release', 'label')
  const name = printLabels(labels)
  if (!isKnown(labels, catalog)) throw new PromhiveError('NOT_FOUND', `cannot release ${name}: no server has had exactly these labels`)
  // A server that has changed its labels still holds the old ones
  const present = lineageOf(catalog, Infinity).presentOf(labels)
  const claims = [...holdersOf(labels, catalog.claims), ...(labelsEqual(present, labels) ? [] : holdersOf(present, catalog.claims))]
  if (!flags.force) refuseIfRunning(`release ${name}`, claims, ports.clock.nowMs())
  if (flags.dryRun) {
    print(`the next server with the labels ${name} would take their blocks and deletions; nothing is changed`)
    return exitCodes.success
  }
  // Thanos' sidecar and releases before 0.5 make no claims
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
  print(`the next server with the labels ${name} takes their blocks and deletions; a running one notices this within a minute`)
  return exitCodes.success
}

/** @param action for the error message. */
export function refuseIfRunning(action: string, claims: readonly Claim[], nowMs: number): void {
  const running = runningAmong(claims, nowMs)
  if (running === undefined) return
  const evidence = `a server with the labels ${printLabels(running.labels)} was running at ${new Date(running.renewedMs).toISOString()}`
  throw new PromhiveError('UNAVAILABLE', `cannot ${action}: ${evidence}. Stop it, and wait three minutes or add --force`)
}
