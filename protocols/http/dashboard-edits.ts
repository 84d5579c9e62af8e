// Editing a dashboard. The page holds the text of its file. It sends the text with some edits, and gets the patched text and a preview.
// The server stores nothing until the page saves that text.
import type { Place } from './dashboard-grid.ts'
import type { DashboardData, ThresholdData } from './dashboards.ts'

/** `path` is that of a panel in DashboardData. Members that are missing stay as they are. */
export type DashboardEdit = Readonly<
  | { kind: 'dashboard'; title?: string | undefined; uid?: string | undefined; tags?: readonly string[] | undefined }
  | { kind: 'add'; title: string; type: string; unit: string; exprs: readonly string[] }
  | {
      kind: 'panel'
      path: string
      title?: string | undefined
      /** Grafana's name of the panel's kind. */
      type?: string | undefined
      unit?: string | undefined
      thresholds?: readonly ThresholdData[] | undefined
      stacking?: string | undefined
      /** Null lets the values decide. */
      min?: number | null | undefined
      max?: number | null | undefined
    }
  /** An index after the last query adds one. */
  | { kind: 'query'; path: string; index: number; expr?: string | undefined; legend?: string | undefined }
  | { kind: 'removeQuery'; path: string; index: number }
  | { kind: 'json'; path: string; json: string }
  /** The line counts from the top of the panel's row. */
  | { kind: 'place'; path: string; place: Place }
  /** Moves a panel into another row. The rows of DashboardData count from 1; 0 is above the first. */
  | { kind: 'move'; path: string; row: number; place: Place }
  | { kind: 'duplicate' | 'remove'; path: string }
  /** Adds or changes a variable whose options come from a query such as `label_values(up, job)`. */
  | { kind: 'variable'; name: string; query: string; isMulti: boolean }
  | { kind: 'removeVariable'; name: string }
>

/** `text` '' begins a new dashboard. `path` names the panel to describe, unless an edit concerns another one. */
export type DraftRequest = Readonly<{ text: string; edits: readonly DashboardEdit[]; path: string }>

export type EditedPanel = Readonly<{
  path: string
  type: string
  /** Also those that are empty, or for other data sources. */
  queries: readonly Readonly<{ ref: string; expr: string; legend: string }>[]
  json: string
}>

export type DraftData = Readonly<{
  text: string
  /** The ETag of this text, without quotes. */
  version: string
  /** Its `uid` is '' if the text has none. */
  dashboard: DashboardData
  panel: EditedPanel | null
}>

export type VersionData = Readonly<{
  /** The ETag of its text, without quotes; '' for a deletion. */
  version: string
  /** '' without an access file, and for a file that was changed on disk. */
  author: string
  /** Whether it was found in the file, and not saved through the server. */
  isFromFile: boolean
  timeMs: number
}>

/** A save or a deletion, from the parameters, headers and body of its request. */
export type DashboardChange = Readonly<{
  uid: string
  /** Null deletes the dashboard. */
  text: string | null
  /** The version that is replaced; null if there must be none. */
  expected: string | null
  /** Whether the author knows of a conflict between nodes, and replaces all its versions. */
  resolves: boolean
  author: string
}>
