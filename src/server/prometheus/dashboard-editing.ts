// Connects the editing of dashboards to this node's directories. Loaded with the first request that needs it.
import type { DashboardEditing } from '../../api/prometheus/dashboards/edit-routes.ts'
import { dashboardOf } from '../../dashboards/dashboard.ts'
import { dashboardIn, edited } from '../../dashboards/editing/edits.ts'
import { textOf } from '../../dashboards/json.ts'
import type { DashboardFiles, DashboardLibrary } from '../../dashboards/library.ts'
import { DocumentFolder, type FolderDependencies } from '../../documents/folder.ts'
import { versionOf } from '../../documents/history.ts'
import { DashboardStore } from '../../dashboards/store.ts'
import type { SavedDocuments } from './saved-documents.ts'

type Directory = Readonly<{ directory: string; files: DashboardFiles }>

export type EditingDependencies = FolderDependencies &
  Readonly<{
    library: DashboardLibrary
    /** In the data directory. */
    saved: Directory
    /** --web.dashboards. */
    given: Directory | null
    documents: SavedDocuments
    scrapeInterval: () => string
  }>

export function dashboardEditing(deps: EditingDependencies): DashboardEditing {
  const { library, saved, given, documents, logger } = deps
  const [folder, sharing] = [documents.folder('sharedDashboards'), documents.sharing('sharedDashboards')]
  const store = new DashboardStore({
    library,
    sharing,
    saved: { files: saved.files, folder },
    // The history is in the data directory, so that it stays out of the user's repository
    given:
      given === null || sharing !== null
        ? null
        : { files: given.files, folder: new DocumentFolder(folder.kind, given.directory, deps, `${saved.directory}/.file-versions`) },
  })
  return {
    draft(request) {
      const { text, panel } = edited(request)
      const json = dashboardIn(text)
      const dashboard = dashboardOf(json, { uid: textOf(json['uid']), folder: '', isOwn: false, readOnly: '' })
      return { text, version: versionOf(text), dashboard: { ...dashboard, scrapeInterval: deps.scrapeInterval() }, panel }
    },
    async change(change) {
      const version = await store.change(change)
      logger.info({ uid: change.uid, version }, change.text === null ? 'Dashboard deleted' : 'Dashboard saved')
      return version
    },
    versions: (uid) => store.versions(uid),
    text: (uid, version) => store.text(uid, version),
  }
}
