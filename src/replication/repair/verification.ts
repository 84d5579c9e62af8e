// One node's part of `promhive cluster verify`. It runs in the background, because it may take longer than any request
// may.
import type { ReplicaRepair } from './replica-repair.ts'
import type { StorageWorkers } from '../../storage/main/workers.ts'
import { printLoss } from '../../storage/shared/losses.ts'
import { repairOperations } from '../../storage/shared/repair-operations.ts'
import type { NodeVerification, VerificationAction } from '../../../protocols/http/verification-responses.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'

export class StorageVerification {
  readonly #workers: StorageWorkers
  readonly #repair: ReplicaRepair | null
  readonly #repairFromBucket: () => Promise<readonly string[]>
  #bucketLosses: readonly string[] = []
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
    return { ...this.#last, losses: [...this.#workers.losses.uncovered.map(printLoss), ...this.#bucketLosses] }
  }

  async #run(acceptsLosses: boolean): Promise<void> {
    const workers = this.#workers
    const { losses } = workers
    const accepted: string[] = []
    // Damage that is already known counts as found by this run too.
    const foundBefore = losses.found - losses.all.filter(({ isImport }) => isImport !== true).length
    let error = ''
    this.#last = { isRunning: true, error, found: 0, accepted }

    try {
      await workers.requestAll(repairOperations.scrub, { shard: null })
      if (acceptsLosses && (await this.#repair?.imports.stopWaiting()))
        accepted.push('retention deletes the imported samples that do not fit')
      await this.#repair?.now()
      this.#bucketLosses = await this.#repairFromBucket()

      for (const loss of acceptsLosses ? losses.uncovered : []) {
        if (this.#repair?.isTemporary(loss) === true) continue
        await workers.requestOwner(loss.shard, repairOperations.acceptLoss, loss)
        accepted.push(printLoss(loss))
      }
    } catch (thrown) {
      error = messageOf(thrown)
    }

    this.#last = { isRunning: false, error, found: losses.found - foundBefore + this.#bucketLosses.length, accepted }
  }
}
