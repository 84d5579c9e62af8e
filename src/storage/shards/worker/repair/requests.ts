// A storage worker's handlers for verification, repair and imports. ../../shared/repair-operations.ts describes each
// operation.
import type { ReplicaSummary } from '../../../../../protocols/bus/repair-messages.ts'
import { rangeOf } from '../../../../core/base/time/closed-ranges.ts'
import type { RequestOf, ResponseOf } from '../../shared/operations.ts'
import type { repairOperations } from '../../shared/repair-operations.ts'
import { foreignBlocksWorker } from '../../shared/worker-protocol.ts'
import { isForeign } from '../block-owners.ts'
import { countSamples, extractFromForeign, extractFromReplica, headFromMs, install, saveHead } from './repair-blocks.ts'
import { importSizes } from './import-sizes.ts'
import type { Shard } from '../shard.ts'
import type { RequestHandler, WorkerState } from '../state.ts'
import { precedes } from '../../shared/ledger.ts'
import { assert } from '../../../../core/base/assert.ts'

type Operations = typeof repairOperations
export type RepairHandlers = {
  readonly [Name in keyof Operations]: RequestHandler<RequestOf<Operations[Name]>, ResponseOf<Operations[Name]>>
}

export function repairRequests(state: WorkerState): RepairHandlers {
  const { setup, shards, blocks, manifests, damage, scrub, compaction, log } = state
  const emptyResponse = { body: null }
  /** Runs the work if this worker has the shard. Otherwise responds with null. */
  const withShard = async <T>(
    id: number,
    work: (shard: Shard) => T | Promise<T>,
  ): Promise<Readonly<{ body: T | null }>> => {
    const shard = shards.get(id)
    return { body: shard === undefined ? null : await work(shard) }
  }

  return {
    scrub: ({ shard }) => scrub.now(shard).then(() => emptyResponse),
    summary: ({ shard }) => withShard(shard, (replica) => summaryOf(state, replica)),
    countSamples: ({ shard, span, cutoffs }) =>
      withShard(shard, (replica) => scrub.run(countSamples(state, replica, span, cutoffs))),
    importSizes: async (request) => ({ body: await scrub.run(importSizes(state, request)) }),
    addLoss({ shard, span, cause, id = `${span.startMs} ${span.endMs}` }) {
      manifests.addLoss(shard, { ...span, id, cause })
      manifests.save(shard)
      return emptyResponse
    },
    extract: (request) => withShard(request.shard, (replica) => extractFromReplica(state, replica, request)),
    extractForeign: async (request) => ({ body: await scrub.run(extractFromForeign(state, request.key, request)) }),
    install: (request) =>
      withShard(request.shard, (replica) => scrub.run(install(state, replica, request)).then(() => null)),
    saveHead: ({ shard, directory }) =>
      withShard(shard, (replica) => saveHead(state, replica, directory).then(() => null)),
    endLosses(losses) {
      for (const loss of losses.filter(({ shard }) => shards.has(shard))) {
        manifests.expire(loss.shard, loss.endMs + 1)
        damage.end(loss)
      }
      return emptyResponse
    },
    async acceptLoss(loss) {
      if (loss.block !== undefined) await compaction.rewrite(loss.block)
      damage.end(loss)
      log.warn({ shard: loss.shard, cause: loss.cause }, 'a loss is accepted: responses no longer warn of it')
      blocks.reload()
      return emptyResponse
    },
    // `expected` lists the foreign blocks to import
    imports({ blocks: expected, deletions, completed, gone, importedBlocks: importedElsewhere = [] }) {
      // Blocks that were copied over an imported one get new names, so that they are imported again
      damage.linkOverwrittenAsNew()
      damage.deleteInForeign(deletions)
      const completedKeys = new Set(completed)
      for (const shard of shards.keys()) {
        manifests.stopAnnouncingImports(shard, completedKeys)
        manifests.forgetImports(shard, gone)
        // Records a loss for each of these blocks that the shard has yet to import
        damage.expectImports(shard, expected)
      }
      for (const [shard, missed] of importedElsewhere) if (shards.has(shard)) damage.expectImports(shard, missed)

      // Other nodes remove their blocks on this response, so it lists only what is durable. The imports of a manifest
      // that cannot be saved count as pending, because a restart brings back its older state.
      const unsavedShards = new Set([...shards.keys()].filter((shard) => !manifests.save(shard)))
      const imported = Array.from(shards.keys(), (shard) => {
        const keys = unsavedShards.has(shard) ? [] : manifests.of(shard).imported
        return [shard, keys] as const
      })
      const importedBlocks = imported.map(([shard, keys]) => {
        const durable = new Set(keys)
        return [shard, manifests.of(shard).importedBlocks?.filter(({ key }) => durable.has(key)) ?? []] as const
      })
      const unsavedKeys = [...unsavedShards].flatMap((shard) => manifests.of(shard).imported)
      const neededKeys = manifests.losses.filter(({ isImport }) => isImport).map(({ id }) => id)
      const pending = [...new Set([...neededKeys, ...unsavedKeys])]
      const managedForeignBlocks = setup.worker === foreignBlocksWorker ? damage.foreignBlocks() : []

      // The deletions that affect foreign blocks, each with the keys of those blocks
      const deletionsWithBlocks = manifests.ledger().flatMap((deletion) => {
        const earlierKeys = expected.filter((block) => precedes(block, deletion)).map(({ key }) => key)
        const imports = [...new Set([...(deletion.imports ?? []), ...earlierKeys])]
        return imports.length === 0 ? [] : [{ ...deletion, imports }]
      })
      return {
        body: { blocks: managedForeignBlocks, imported, importedBlocks, pending, deletions: deletionsWithBlocks },
      }
    },
    deleteInBlocks({ keys, deletions }) {
      damage.deleteInBlocks(new Set(keys), deletions)
      return emptyResponse
    },
    linkAsNew: ({ ulid }) => ({ body: damage.linkAsNew(ulid) }),
    dropImported(imported) {
      for (const { ulid } of imported) {
        const block = blocks.get(ulid)
        assert(block === undefined || isForeign(block.meta), `an import would remove block ${ulid} of a shard`)
        if (block === undefined || block.isDamaged) blocks.setAside(ulid)
        else blocks.remove(block)
      }
      return emptyResponse
    },
  }
}

function summaryOf({ blocks, manifests }: WorkerState, shard: Shard): ReplicaSummary {
  const metas = [...blocks.of(shard.id)].map(({ meta }) => meta).filter((meta) => !isForeign(meta))
  return {
    blocks: metas.map((meta) => ({
      ...rangeOf(meta),
      ulid: meta.ulid,
      samples: meta.stats.numSamples,
      tombstones: meta.stats.numTombstones,
    })),
    losses: manifests.losses.filter((loss) => loss.shard === shard.id),
    // The times whose samples are all in blocks: after what retention has removed, and before the head
    settled: { startMs: manifests.of(shard.id).expiredMs, endMs: headFromMs(shard) - 1 },
    deletions: shard.deletions,
    cutoffs: blocks.expired.cutoffs ?? manifests.of(shard.id).cutoffs,
    ...(blocks.expired.hasExtension && { hasExtension: true }),
  }
}
