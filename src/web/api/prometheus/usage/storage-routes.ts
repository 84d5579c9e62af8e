// /api/promhive/storage*: what takes the space of the disk, and how long it will last.
import type {
  RetentionPreviewData,
  StorageContentsData,
  StorageData,
} from '../../../../../protocols/http/storage-responses.ts'
import type { Cancellation } from '../../../../core/base/cancel.ts'
import { PromhiveError } from '../../../../core/base/errors.ts'
import { expansionBytes } from '../../../../core/base/memory/regex-size.ts'
import { parsingCosts } from '../../../../core/base/memory/text-cost.ts'
import { success } from '../../edge/envelope.ts'
import type { Route } from '../../edge/routes.ts'
import type { EdgeOf } from '../prometheus-edge.ts'
import type { Scoped } from '../query-routes.ts'

/** `series` is the highest number of series stored at one time. `bytes` is an estimate, and includes the head. */
export type StoredMetric = Readonly<{ series: number; headSeries: number; bytes: number; oldestMs: number }>

/** A file of retention rules to preview. Its name is only used in problems and warnings. */
export type TriedFile = Readonly<{ name: string; text: string }>

export interface StorageBackend {
  /** The space in use, the blocks, and a forecast. */
  usage(signal: Cancellation): Promise<StorageData>
  /** Estimates the largest metrics and jobs. */
  contents(query: Scoped, signal: Cancellation): Promise<StorageContentsData>
  /** Estimates what these retention rules would keep and remove. Changes nothing. */
  preview(file: TriedFile, signal: Cancellation): Promise<RetentionPreviewData>
  /** What each metric takes on the disk of this server or node, by its name. */
  metrics(signal: Cancellation): Promise<ReadonlyMap<string, StoredMetric>>
}

const previewBytesMax = 256 << 10
const fileNameLengthMax = 200

export function storageRoutes({ backend }: EdgeOf<Readonly<{ storage: StorageBackend }>>): Route[] {
  const routeDefaults = { methods: ['GET'], api: true, serverOnly: true, right: 'read' } as const
  return [
    {
      ...routeDefaults,
      path: '/api/promhive/storage',
      handler: async ({ cancellation }) => success(await backend.storage.usage(cancellation)),
    },
    {
      ...routeDefaults,
      path: '/api/promhive/storage/contents',
      forTenants: true,
      // The query is empty, because a tenant's backend adds the restriction itself
      handler: async ({ cancellation }) => success(await backend.storage.contents({}, cancellation)),
    },
    {
      ...routeDefaults,
      methods: ['GET', 'POST'],
      readsOnly: true,
      path: '/api/promhive/storage/preview',
      handler: async ({ form, memory, cancellation }) => {
        const rules = form.first('rules')
        if (Buffer.byteLength(rules) > previewBytesMax)
          throw new PromhiveError('TOO_LARGE', `cannot preview more than ${previewBytesMax >> 10} KiB of rules`)

        // Reserves memory for parsing the YAML, and for compiling its regular expressions
        await memory.acquireParsed(Buffer.from(rules), parsingCosts.yaml)
        await memory.acquire(expansionBytes(rules))
        const name = form.first('file').slice(0, fileNameLengthMax) || 'retention.yml'
        return success(await backend.storage.preview({ name, text: rules }, cancellation))
      },
    },
  ]
}
