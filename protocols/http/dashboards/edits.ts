// Editing a dashboard. The page holds the text of its file. It sends the text with some edits, and gets the patched
// text and a preview. The server stores nothing until the page saves that text.
import type { Place } from './grid.ts'
import type { DashboardData, MappingData, OptionData, ThresholdData } from './dashboards.ts'

export const graphStyles = ['lines', 'area', 'bars', 'points'] as const
export const legendModes = ['hidden', 'list', 'table'] as const
/** What gets the colour of a value in a stat or a table. */
export const colorings = ['none', 'text', 'background'] as const

/** The kinds of variables that can be edited. */
export const variableTypes = ['query', 'custom', 'interval', 'text'] as const
export type VariableType = (typeof variableTypes)[number]

type Optional<T> = { readonly [K in keyof T]?: T[K] | undefined }

/** Kinds, units, reducers and colours have Grafana's names. Null selects the automatic setting. */
export type PanelChange = Optional<{
  title: string
  description: string
  type: string
  /** The content of a text panel. */
  content: string
  unit: string
  decimals: number | null
  min: number | null
  max: number | null
  /** Turns a series into one value. */
  reducer: string
  style: (typeof graphStyles)[number]
  stacking: string
  legendMode: (typeof legendModes)[number]
  legendPlacement: string
  legendReducers: readonly string[]
  colorScheme: string
  coloring: (typeof colorings)[number]
  thresholds: readonly ThresholdData[]
  mappings: readonly MappingData[]
  /** Makes each query return a table of the newest values. */
  queryFormat: 'table'
  /** Whether the results of all queries become one table. */
  isMerged: boolean
}>

/**
 * With the folder '', the dashboard is listed in the folder in which its file lies. `time` is the range with which the
 * dashboard opens, such as `now-6h` to `now`.
 */
export type DashboardSettings = Optional<{
  title: string
  uid: string
  tags: readonly string[]
  folder: string
  time: Readonly<{ from: string; to: string }>
}>

/**
 * Repeats a panel for each value of `variable`; the variable '' ends the repetition. `direction` is `h` (side by side)
 * or `v` (below each other).
 */
export type RepeatChange = Optional<{ variable: string; direction: string; maxPerRow: number }>

/** `row` counts the rows of DashboardData from 1; 0 is the area above the first row. */
export type RowPlace = Readonly<{ row: number; place: Place }>

/** `path` says where a panel is in its file, such as `panels/3`. Members that are missing stay as they are. */
export type DashboardEdit = Readonly<
  | ({ kind: 'dashboard' } & DashboardSettings)
  /** Without `into`, the panel comes last. */
  | { kind: 'add'; title: string; type: string; unit: string; exprs: readonly string[]; into?: RowPlace | undefined }
  | ({ kind: 'panel'; path: string } & PanelChange)
  /** The colour '' restores the automatic one. */
  | { kind: 'seriesColor'; path: string; name: string; color: string }
  /** Draws the series of the query with the letter `name` on an axis of their own. The unit '' is that of the panel. */
  | { kind: 'rightAxis'; path: string; name: string; isOn: boolean; unit?: string | undefined }
  | ({ kind: 'repeat'; path: string } & RepeatChange)
  /** `name` is that of a table's column before it is renamed. The title '' restores it. */
  | { kind: 'column'; path: string; name: string; title?: string | undefined; isHidden?: boolean | undefined }
  /** An index after the last query adds one. */
  | { kind: 'query'; path: string; index: number; expr?: string | undefined; legend?: string | undefined }
  | { kind: 'removeQuery'; path: string; index: number }
  | { kind: 'json'; path: string; json: string }
  /** The `y` of `place` counts from the top of the panel's row. */
  | { kind: 'place'; path: string; place: Place }
  /** Moves a panel into another row. */
  | ({ kind: 'move'; path: string } & RowPlace)
  | { kind: 'duplicate' | 'remove'; path: string }
  /** Adds an empty row at the end. */
  | { kind: 'addRow'; title: string }
  | {
      kind: 'row'
      row: number
      title?: string | undefined
      isCollapsed?: boolean | undefined
      repeat?: string | undefined
    }
  /** Moves a row with its panels, past the row `to`. */
  | { kind: 'moveRow'; row: number; to: number }
  /** Panels that are kept join those above the row. */
  | { kind: 'removeRow'; row: number; keepsPanels: boolean }
  /**
   * Adds or changes a variable. By its type, `query` is such as `label_values(up, job)` (the default), `1m,5m`, or a
   * text.
   */
  | { kind: 'variable'; name: string; type?: VariableType | undefined; query: string; isMulti: boolean }
  /** Sets the values with which the dashboard opens. That of an ad hoc filter is `label|operator|value`. */
  | { kind: 'variableDefault'; name: string; chosen: readonly OptionData[] }
  | { kind: 'removeVariable'; name: string }
>

/**
 * Applies `edits` to the `text` of a dashboard's file; an empty text begins a new dashboard. The response describes the
 * panel at `path`, unless an edit concerns another one.
 */
export type DraftRequest = Readonly<{ text: string; edits: readonly DashboardEdit[]; path: string }>

export type EditedPanel = Readonly<{
  path: string
  type: string
  /** The kind in the file, such as `graph`, if most settings need the panel to be converted first; else ''. */
  oldType: string
  /** All queries, including empty ones and those for other data sources. */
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

/** `version` is the last one before the deletion. `author` has deleted the dashboard at `timeMs`. */
export type DeletedDashboard = Readonly<{ uid: string; title: string; version: string; author: string; timeMs: number }>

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
