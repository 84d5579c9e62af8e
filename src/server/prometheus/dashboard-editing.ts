// Connects the editing of dashboards to this node's directories. Loaded with the first request that needs it.
//
// Shared dashboards, which belong to no tenant, are files in the data directory or in --web.dashboards. The dashboards
// of tenants are in a document store.
import type { DashboardEditing } from '../../web/api/prometheus/dashboards/edit-routes.ts'
import { dashboardOf } from '../../web/dashboards/dashboard.ts'
import { dashboardIn, edited } from '../../web/dashboards/editing/edits.ts'
import { textOf } from '../../web/dashboards/json.ts'
import type { DashboardFiles, DashboardLibrary } from '../../web/dashboards/library.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { messageOf } from '../../core/base/errors.ts'
import { DocumentFolder, type FolderDependencies } from '../../config/saved/folder.ts'
import { versionOf } from '../../config/saved/history.ts'
import { checkUid, DashboardStore, refusal } from '../../web/dashboards/store.ts'
import type { SavedDocuments } from './saved-documents.ts'
import { documentKeyOf } from '../../web/dashboards/tenant-files.ts'
import { tenantUid } from '../../../protocols/http/dashboards/dashboards.ts'
import type { DashboardChange, DeletedDashboard } from '../../../protocols/http/dashboards/edits.ts'

type Directory = Readonly<{ directory: string; files: DashboardFiles }>

export type EditingDependencies = FolderDependencies &
  Readonly<{
    library: DashboardLibrary
    /** The shared dashboards in the data directory. */
    saved: Directory
    /** The shared dashboards in the directory of --web.dashboards. */
    provisioned: Directory | null
    documents: SavedDocuments
    scrapeInterval: () => string
    clock: Pick<Clock, 'sleep'>
  }>

/** Each listed deletion needs the title from its text, which may have megabytes. */
const deletionsMax = 50

export function dashboardEditing(deps: EditingDependencies): DashboardEditing {
  const { library, saved, provisioned, documents, logger } = deps
  const folder = documents.folder('sharedDashboards')
  // Serializes changes across the nodes of a hive
  const sharing = documents.sharing('sharedDashboards')
  const isInHive = sharing !== null

  // The files of --web.dashboards are editable only outside a hive. Their earlier versions are kept in the data
  // directory, so that they stay out of the user's repository
  const versionsDirectory = `${saved.directory}/.file-versions`
  const editableProvisioned =
    provisioned === null || isInHive
      ? null
      : {
          files: provisioned.files,
          folder: new DocumentFolder(folder.kind, provisioned.directory, deps, versionsDirectory),
        }
  const sharedStore = new DashboardStore({
    library,
    sharing,
    saved: { files: saved.files, folder },
    given: editableProvisioned,
  })

  const tenantStore = documents.store('dashboards')
  const changeTenantDashboard = (change: DashboardChange, tenant: string): Promise<string> => {
    const key = documentKeyOf({ ...change, tenant })
    checkUid(change)
    // The store calls this when it makes the change. The result is the new text, or null to delete the dashboard
    const edit = (): string | null => {
      // The client expects an existing version, but the tenant has never saved this dashboard
      if (change.expected !== null && tenantStore.versions(key).length === 0)
        throw refusal('FORBIDDEN', change, `it does not belong to the tenant ${JSON.stringify(tenant)}. Save a copy`)
      // A conflict comes from concurrent saves on partitioned nodes. Only a change that `resolves` it is accepted
      const conflict = tenantStore.get(key)?.conflict
      if (conflict !== undefined && !change.resolves) throw refusal('CONFLICT', change, conflict)
      return change.text
    }
    return tenantStore.change({ ...key, author: change.author, expected: change.expected, edit })
  }

  const textOfVersion: DashboardEditing['text'] = (address, version) =>
    address.tenant === '' ? sharedStore.text(address.uid, version) : tenantStore.text(documentKeyOf(address), version)

  async function deleted(isListed: (tenant: string) => boolean): Promise<DeletedDashboard[]> {
    const shared = (await sharedStore.deletions()).map((deletion) => ({ ...deletion, tenant: '' }))
    const ofTenants = tenantStore
      .deletions()
      .map(({ owner, name, ...deletion }) => ({ ...deletion, uid: name, tenant: owner }))
    const newestFirst = [...shared, ...ofTenants]
      .filter(({ tenant }) => isListed(tenant))
      .sort((a, b) => b.timeMs - a.timeMs)

    const dashboards: DeletedDashboard[] = []
    for (const { uid, tenant, ...deletion } of newestFirst.slice(0, deletionsMax)) {
      await deps.clock.sleep(0)
      try {
        const title = textOf(dashboardIn(textOfVersion({ uid, tenant }, deletion.version))['title']) || uid
        dashboards.push({ uid: tenantUid(uid, tenant), title, ...deletion })
      } catch (thrown) {
        logger.warn({ uid: tenantUid(uid, tenant), err: messageOf(thrown) }, 'Cannot read a deleted dashboard')
      }
    }
    return dashboards
  }

  return {
    // Applies an edit to a dashboard's text, and returns the result without saving it
    draft(request) {
      const { text, panel } = edited(request)
      const json = dashboardIn(text)
      const dashboard = dashboardOf(json, {
        uid: textOf(json['uid']),
        folder: textOf(json['folderTitle']),
        // `isOwn` means built in, and `readOnly` is the reason why a dashboard cannot be saved
        isOwn: false,
        readOnly: '',
      })
      return {
        text,
        version: versionOf(text),
        dashboard: { ...dashboard, scrapeInterval: deps.scrapeInterval() },
        panel,
      }
    },
    async change(change, tenant) {
      const version = await (tenant === '' ? sharedStore.change(change) : changeTenantDashboard(change, tenant))
      logger.info(
        { uid: tenantUid(change.uid, tenant), version },
        change.text === null ? 'Dashboard deleted' : 'Dashboard saved',
      )
      return version
    },
    versions: (address) =>
      address.tenant === '' ? sharedStore.versions(address.uid) : tenantStore.versions(documentKeyOf(address)),
    text: textOfVersion,
    deleted,
  }
}
