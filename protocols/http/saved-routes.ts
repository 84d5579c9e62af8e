// The response of /alertmanager/api/promhive/config, for the page that edits a tenant's routes and receivers.
import type { VersionData } from './dashboards/edits.ts'

/** A saved Alertmanager configuration, with the keys of Mimir's API. */
export type SavedRoutesParts = Readonly<{
  alertmanager_config: string
  template_files: Readonly<Record<string, string>>
}>

export type SavedRoutesData = Readonly<{
  /** The content of the requested version, by default the current one; null if there is none. */
  parts: SavedRoutesParts | null
  /** The current version; '' if nothing is saved. */
  version: string
  /** The newest first. */
  versions: readonly VersionData[]
  /** The origins to which receivers may connect, such as https://hooks.slack.com. */
  destinations: readonly string[]
  /** Why the current version does not work as it is written. */
  problems: readonly string[]
}>
