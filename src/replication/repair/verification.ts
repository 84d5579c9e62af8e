// One node's part of `promhive cluster verify`. It runs in the background, because it may take longer than any request
// may.
//
// It checks the checksums of all stored samples, and repairs the losses (ranges in which samples may be missing) from
// other replicas and from the bucket. With `acceptLosses`, it then gives up on the losses that remain. `uncovered`
// losses are those that affect queries.
import type { ReplicaRepair } from './replica-repair.ts'
import type { StorageWorkers } from '../../storage/main/workers.ts'
import { printLosses } from '../../storage/shared/losses.ts'
import { repairOperations } from '../../storage/shared/repair-operations.ts'
import type { NodeVerification, VerificationAction } from '../../../protocols/http/verification-responses.ts'
import type { Loss } from '../../../protocols/bus/repair-messages.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'

export class StorageVerification {
  readonly #workers: StorageWorkers
  readonly #repair: ReplicaRepair | null
  readonly #repairFromBucket: () => Promise<readonly string[]>
  #bucketLosses: readonly string[] = []
  #acceptedLosses: Loss[] = []
  #last: Omit<NodeVerification, 'losses'> = {
    isRunning: false,
    error: 'none has run since the node started',
    found: 0,
    accepted: [],
  }

  /** @param repair null outside a hive. */
  constructor(
    workers: StorageWorkers,
    repair: ReplicaRepair | null,
    repairFromBucket = async (): Promise<readonly string[]> => [],
  ) {
    this.#repairFromBucket = repairFromBucket
    this.#workers = workers
    this.#repair = repair
  }

  handle(action: VerificationAction): NodeVerification {
    if (action === 'acceptLosses' && this.#last.isRunning)
      throw new PromhiveError('UNAVAILABLE', 'a verification is running: wait for it')
    if (action !== 'status' && !this.#last.isRunning) void this.#run(action === 'acceptLosses')
    return this.#status()
  }

  #status(): NodeVerification {
    const { uncovered } = this.#workers.losses
    const remaining = printLosses(uncovered)
    const accepted = printLosses(this.#acceptedLosses)
    // Clients compute the repaired losses as `found` minus the listed ones. `printLosses` merges losses that differ
    // only by shard into one text, so reduce `found` by as many
    const merged = uncovered.length - remaining.length + this.#acceptedLosses.length - accepted.length

    return {
      ...this.#last,
      found: Math.max(0, this.#last.found - merged),
      accepted: [...this.#last.accepted, ...accepted],
      losses: [...remaining, ...this.#bucketLosses],
    }
  }

  async #run(acceptsLosses: boolean): Promise<void> {
    const workers = this.#workers
    const { losses } = workers
    const accepted: string[] = []
    // `losses.found` is a running total. Losses that are still open, except imports, count as found by this run too
    const foundBefore = losses.found - losses.all.filter(({ isImport }) => isImport !== true).length
    let error = ''
    this.#acceptedLosses = []
    this.#last = { isRunning: true, error, found: 0, accepted }

    try {
      await workers.requestAll(repairOperations.scrub, { shard: null })
      if (acceptsLosses && (await this.#repair?.imports.stopWaiting()))
        accepted.push('retention deletes the imported samples that do not fit')
      await this.#repair?.now()
      this.#bucketLosses = await this.#repairFromBucket()

      for (const loss of acceptsLosses ? losses.uncovered : []) {
        // An import from an intact block only waits for its turn.
        if (this.#repair?.imports.holders(loss.id)[0]?.block.isDamaged === false) continue
        await workers.requestOwner(loss.shard, repairOperations.acceptLoss, loss)
        this.#acceptedLosses.push(loss)
      }
    } catch (thrown) {
      error = messageOf(thrown)
    }

    this.#last = { isRunning: false, error, found: losses.found - foundBefore + this.#bucketLosses.length, accepted }
  }
}
