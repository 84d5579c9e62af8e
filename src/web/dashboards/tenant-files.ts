// Presents the saved dashboards of tenants to the library as files. The name of such a document is the dashboard's uid.
//
// The library is the index of all dashboards, and reads them from sources of files. Here, a path is
// `‹uid›@‹tenant›.json`.
import { splitTenantUid, tenantUid } from '../../../protocols/http/dashboards/dashboards.ts'
import type { DocumentKey, DocumentStore } from '../../config/saved/store.ts'
import type { DashboardFiles } from './library.ts'

const extension = '.json'

export const documentKeyOf = ({ uid, tenant }: Readonly<{ uid: string; tenant: string }>): DocumentKey => ({
  owner: tenant,
  name: uid,
})

export function tenantFiles(store: DocumentStore): DashboardFiles {
  return {
    name: 'dashboards of tenants',
    list: () =>
      store.list().map(({ owner: tenant, name: uid, text, version }) => {
        return {
          path: tenantUid(uid, tenant) + extension,
          folder: tenant,
          sizeBytes: text.length,
          version,
          owned: { tenant, uid },
        }
      }),
    read(path) {
      const key = documentKeyOf(splitTenantUid(path.slice(0, -extension.length)))
      return store.get(key)?.text ?? null
    },
    // No reason: these dashboards can always be saved
    whyReadOnly: () => null,
  }
}
