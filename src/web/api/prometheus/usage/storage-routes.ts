// /api/promhive/storage*: what takes the space of the disk, and how long it will last.
import type { StorageContentsData, StorageData } from '../../../../../protocols/http/storage-responses.ts'
import type { Cancellation } from '../../../../core/base/cancel.ts'
import { success } from '../../edge/envelope.ts'
import type { Route } from '../../edge/routes.ts'
import type { EdgeOf } from '../prometheus-edge.ts'
import type { Scoped } from '../query-routes.ts'

/** `series` is the most that were stored for one time. `bytes` is an estimate, and includes the head. */
export type StoredMetric = Readonly<{ series: number; headSeries: number; bytes: number; oldestMs: number }>

export interface StorageBackend {
  usage(): Promise<StorageData>
  contents(query: Scoped, signal: Cancellation): Promise<StorageContentsData>
  /** What each metric takes on the disk of this server or node, by its name. */
  metrics(signal: Cancellation): Promise<ReadonlyMap<string, StoredMetric>>
}

export function storageRoutes({ backend }: EdgeOf<Readonly<{ storage: StorageBackend }>>): Route[] {
  const own = { methods: ['GET'], api: true, serverOnly: true, right: 'read' } as const
  return [
    { ...own, path: '/api/promhive/storage', handler: async () => success(await backend.storage.usage()) },
    {
      ...own,
      path: '/api/promhive/storage/contents',
      forTenants: true,
      handler: async ({ cancellation }) => success(await backend.storage.contents({}, cancellation)),
    },
  ]
}
