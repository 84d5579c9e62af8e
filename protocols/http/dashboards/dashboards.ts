// Dashboards for the web application. The server converts all formats of Grafana's history to this one, so options,
// units, reducers and transformations have their names from Grafana's newest classic format.
//
// Grafana's terms:
// - variable: a value that viewers choose, and that queries use. One of the kind `source` chooses a data source, and
//   one of the kind `filters` (ad hoc filters) adds label matchers to queries.
// - field: one series of a result, or one column of a table. An override changes the display of the matching fields.
// - reducer: a function that turns a field into one value, such as `mean`.
// - transformation: a step that reshapes the results of a panel before they are drawn.
// - the new format: the successor of the classic one. Its rows and tabs, the sections, can be nested, have their own
//   variables, and be hidden by conditions.
//
// The step of a query is about its time range divided by the panel's `maxPoints` (0: its width in pixels), but at least
// `interval`, and is then multiplied by `factor`. A panel's `timeFrom` replaces the page's time range by one that ends
// now, and `timeShift` moves the range into the past.

/** How a panel is drawn; `none` shows only the reason why it can't be. */
export type PanelKind =
  | 'row'
  | 'graph'
  | 'stat'
  | 'gauge'
  | 'bars'
  | 'table'
  | 'text'
  | 'heat'
  | 'pie'
  | 'timeline'
  | 'columns'
  | 'histogram'
  | 'alerts'
  | 'dashboards'
  | 'availability'
  | 'none'

/**
 * The option that makes a bar gauge show the report of availability in place of its queries, which remain for Grafana.
 * Its value names the variable that chooses the checks.
 */
export const availabilityOption = 'promhiveAvailabilityOf'

export type VariableData = Readonly<{
  name: string
  label: string
  kind: 'query' | 'custom' | 'interval' | 'text' | 'constant' | 'source' | 'filters'
  /** For `query`: the query, which may contain other variables. For `text` and `constant`: the value. */
  query: string
  /** Selects among a query's results. Its groups named `text` and `value` give an option's text and value. */
  pattern: string
  /** Grafana's number for the order of options; 0 keeps the order of the results. */
  sort: number
  isMulti: boolean
  hasAll: boolean
  /** The literal value of *All*; '' stands for all options. */
  allValue: string
  /**
   * The selection when the file was saved. For `filters`: each filter as `label|operator|value`, the format used in
   * URLs.
   */
  current: readonly string[]
  /** For `filters`: the labels that are suggested first. */
  options: readonly OptionData[]
  /** For `filters`: the filters that narrow the suggestions. */
  fixed?: readonly string[]
  /** For `filters` of a row or tab, which apply only to panels that list them in `sectionVariables`. */
  isOfSection?: boolean
  /**
   * For an interval that depends on the displayed time range: the number of parts into which it divides the range, and
   * its minimum.
   */
  auto: Readonly<{ count: number; min: string }> | null
  isHidden: boolean
  /** For `query`: where the fixed `options` stand among the results. */
  optionsOrder?: 'before' | 'after' | 'sorted'
}>
export type OptionData = Readonly<{ text: string; value: string }>

export type QueryData = Readonly<{
  /** The query's letter, by which transformations and overrides refer to it. */
  ref: string
  expr: string
  legend: string
  interval: string
  factor: number
  isInstant: boolean
  isRange: boolean
  /** The form of the result: `table` has a row for each series, `heatmap` has buckets. */
  format: string
  isHidden: boolean
  showsExemplars?: boolean
}>

export type LinkData = Readonly<{
  title: string
  url: string
  tags: readonly string[]
  keepsTime: boolean
  keepsVariables: boolean
}>

/** The colour of values from `value` on. Null is the base step, which has no lower bound. */
export type ThresholdData = Readonly<{ color: string; value: number | null }>
/**
 * Displays a value, a range, a pattern or a special value (`null`, `nan`, `null+nan`, `true`, `false`, `empty`) in
 * another way.
 */
export type MappingData = Readonly<{
  kind: 'value' | 'range' | 'regex' | 'special'
  match: string
  from: number | null
  to: number | null
  text: string
  color: string
}>

/** How a field's values are displayed. Missing options are taken from the panel, then from the defaults. */
export type FieldData = Readonly<{
  unit?: string
  decimals?: number
  min?: number
  max?: number
  displayName?: string
  noValue?: string
  thresholds?: Readonly<{ isPercentage: boolean; steps: readonly ThresholdData[] }>
  mappings?: readonly MappingData[]
  colorMode?: string
  color?: string
  links?: readonly LinkData[]
  drawStyle?: string
  lineWidth?: number
  fillOpacity?: number
  isDashed?: boolean
  isStepped?: boolean
  points?: string
  spansGaps?: boolean
  /** '' or `none` if series are not stacked, else `normal` or `percent`. */
  stacking?: string
  /** Each group of series is stacked separately. */
  stackGroup?: string
  /** A graph draws the values below the x axis. */
  isNegative?: boolean
  axis?: string
  axisLabel?: string
  /** The base of the logarithm; 0 for a linear scale. */
  logBase?: number
  axisMin?: number
  axisMax?: number
  thresholdsStyle?: string
  isHidden?: boolean
  isOutOfLegend?: boolean
  width?: number
  align?: string
  cell?: string
  /** Whether the column of a table has a filter. */
  isFilterable?: boolean
  /** The reducers below the column of a table. */
  footer?: readonly string[]
  /** The figures of a legend count steps without a sample as 0. */
  isNullZero?: boolean
  /** A graph draws the first value as a horizontal line. */
  isConstant?: boolean
  /** A missing `min` or `max` is that of this field, not of all fields. */
  hasOwnRange?: boolean
}>
export type OverrideData = Readonly<{
  matcher: 'byName' | 'byNames' | 'byOtherNames' | 'byRegexp' | 'byType' | 'byFrameRefID' | 'byValue'
  /** Names, a pattern, a type, or a query's letter. */
  match: readonly string[]
  /** For `byValue`: a reducer and a comparison. */
  value: Readonly<{ reducer: string; op: string; value: number }> | null
  field: FieldData
  /** Settings of the panel that do not apply to these fields. */
  cleared?: readonly (keyof FieldData)[]
}>

export type ConditionData = Readonly<{
  /** Whether the rules hide the row or panel when they are met, instead of showing it. */
  hides: boolean
  /** Whether all rules must be met, and not just one. */
  needsAll: boolean
  rules: readonly Readonly<{
    kind: 'equals' | 'matches' | 'rangeAtMost'
    variable: string
    value: string
    isNegated: boolean
  }>[]
}>

export type TransformationData = Readonly<{ id: string; options: Readonly<Record<string, unknown>> }>

/** The colour schemes of heat maps, by their names in Grafana and D3. */
export const heatSchemes = [
  'Spectral', 'RdYlGn', 'Blues', 'Greens', 'Greys', 'Oranges', 'Purples', 'Reds', 'BuGn', 'BuPu', 'GnBu', 'OrRd',
  'PuBuGn', 'PuBu', 'PuRd', 'RdPu', 'YlGnBu', 'YlGn', 'YlOrBr', 'YlOrRd', 'Turbo', 'Cividis', 'Viridis', 'Magma',
  'Inferno', 'Plasma', 'Warm', 'Cool', 'Cubehelix', 'Rainbow', 'Sinebow',
] as const // prettier-ignore
export type HeatScheme = (typeof heatSchemes)[number]

/**
 * Without a scheme, cells have the colour `fill` and differ in opacity. `min` and `max` are the counts at the ends of
 * the scale.
 */
export type HeatColors = Readonly<{
  scheme?: HeatScheme
  fill?: string
  isReversed?: boolean
  min?: number
  max?: number
}>

export type PanelOptions = Readonly<{
  /** The reducers that turn a series into one value: `lastNotNull`, `mean` … */
  calcs?: readonly string[]
  /** Displays each row instead of one value per series. */
  showsRows?: boolean
  /** The displayed fields: '' for all numbers, `/pattern/`, or a name. */
  fields?: string
  limit?: number
  orientation?: string
  colorMode?: string
  graphMode?: string
  textMode?: string
  legend?: Readonly<{ isShown: boolean; mode: string; placement: string; calcs: readonly string[] }>
  /** A column of the table, or of the legend. */
  sortBy?: Readonly<{ name: string; isDescending: boolean }>
  footer?: Readonly<{ reducer: string; fields: readonly string[] }>
  hidesHeader?: boolean
  /** Which of several tables is shown first. */
  tableIndex?: number
  /** A stat also shows the change from the first to the last value, in percent. */
  showsChange?: boolean
  content?: string
  /** `markdown`, `html` or `code`. */
  mode?: string
  isDonut?: boolean
  /** `asc` or `desc`; otherwise slices are in the order of the series. */
  sliceOrder?: string
  namePlacement?: string
  /** The file asks for one histogram of all series. */
  combinesSeries?: boolean
  stacking?: string
  /** The heat map sorts the values into buckets itself, instead of displaying buckets of the result. */
  countsItself?: boolean
  yUnit?: string
  cellUnit?: string
  cellDecimals?: number
  heatColors?: HeatColors
  search?: string
  tags?: readonly string[]
  /** For the links in a list of dashboards. */
  keepsTime?: boolean
  keepsVariables?: boolean
  alertList?: AlertListOptions
  /** For availability: the name of the variable that chooses the checks. */
  checksVariable?: string
  showValue?: string
  mergesValues?: boolean
  xField?: string
  /** A bar chart reduces each series to one bar, as old graphs do whose x axis has the series. */
  hasBarPerSeries?: boolean
}>

export type AlertListOptions = Readonly<{
  /** A part of the alert's name. */
  name: string
  /** Matchers, such as `{team="db"}`. */
  labels: string
  states: readonly string[]
  order: 'name' | 'nameDescending' | 'importance' | 'oldest' | 'newest'
  /** Only the alerts of this many rules are listed; 0 for all. */
  rulesMax: number
  groupBy: readonly string[]
  /** Shows the number of rules with matching alerts instead of a list. */
  showsCount: boolean
}>

export type PanelData = Readonly<{
  id: number
  /** Where the panel is in its file, such as `panels/3/panels/0`. Unlike `id`, it is unique. */
  path: string
  kind: PanelKind
  title: string
  description: string
  /** In units of the grid, which has 24 columns and rows of 30 px. */
  place: readonly [x: number, y: number, width: number, height: number]
  /** The name of the variable for each of whose values the panel is repeated. */
  repeat: string
  /** Whether the copies are below each other. Otherwise they are side by side, at most `maxPerRow` of them. */
  isRepeatedDown: boolean
  maxPerRow: number
  /**
   * Only for rows: the row starts closed, and its panels are loaded when it is opened. They follow it in `panels`, up
   * to the next row.
   */
  isCollapsed: boolean
  isTransparent: boolean
  /** Only for rows of the new format: the number of rows and tabs around it, with which it is repeated and hidden. */
  depth?: number
  condition?: ConditionData
  /** The names of the variables of the rows and tabs around it. */
  sectionVariables?: readonly string[]
  /** Why the panel is drawn incompletely or not at all; '' if it is complete. */
  missing: string
  queries: readonly QueryData[]
  interval: string
  maxPoints: number
  timeFrom: string
  timeShift: string
  transformations: readonly TransformationData[]
  field: FieldData
  overrides: readonly OverrideData[]
  options: PanelOptions
  links: readonly LinkData[]
}>

/** A query whose results are displayed as marks in graphs. */
export type AnnotationData = Readonly<{
  name: string
  expr: string
  /** The minimum time between two points of the query; '' for a minute. */
  interval: string
  color: string
  /** May contain `{{label}}`. */
  title: string
  text: string
  /** A sample's value is the time of its mark, in ms. */
  hasTimeAsValue: boolean
  isOn: boolean
  /** Has no switch in the page. */
  isHidden: boolean
  /** Numbers of the panels that show the marks, or of those that don't; null if all show them. */
  panels: Readonly<{ ids: readonly number[]; isExcluded: boolean }> | null
}>

/** `zone` is '' for the viewer's time zone. `weekStart` is 0 for Sunday, and `fiscalMonth` is 0 for January. */
export type CalendarData = Readonly<{ zone: string; weekStart: number; fiscalMonth: number }>

export type DashboardData = Readonly<{
  uid: string
  title: string
  description: string
  folder: string
  tags: readonly string[]
  from: string
  to: string
  refresh: string
  calendar: CalendarData
  /** A range that ends now ends this much earlier, such as `1m`. */
  nowDelay: string
  /** Settings of the whole dashboard that are not applied; '' if there are none. */
  missing: string
  /** The configured scrape interval, for dashboards that don't give one. */
  scrapeInterval: string
  variables: readonly VariableData[]
  annotations: readonly AnnotationData[]
  panels: readonly PanelData[]
  links: readonly LinkData[]
  /** Whether the dashboard is built in. This server then offers its file for download, for use in Grafana. */
  isOwn: boolean
  /** Why only a copy can be saved, such as `it is built in`; '' if the dashboard itself can. */
  readOnly: string
  /** The tenant that has saved it; absent for a shared dashboard. */
  tenant?: string
  /** In a hive: describes saves that were made without knowledge of each other, until a save resolves this. */
  conflict?: string
}>

export type ListedDashboard = Readonly<{
  uid: string
  title: string
  folder: string
  tags: readonly string[]
  /** The number of panels, without rows. */
  panels: number
  /** The number of panels that are drawn. */
  drawn: number
  /** Whether the dashboard is built in. */
  isOwn: boolean
  /** For the built-in dashboard of a service: a metric that each of its instances has. */
  serviceMetric?: string
  tenant?: string
  readOnly: string
}>
export type DashboardList = Readonly<{
  dashboards: readonly ListedDashboard[]
  /** Files that are not dashboards, each with the reason. */
  problems: readonly Readonly<{ file: string; problem: string }>[]
}>

/**
 * Each tenant has uids of its own, so lists and links name its dashboards `‹uid›@‹tenant›`.
 * @param tenant '' for a shared dashboard.
 */
export const tenantUid = (uid: string, tenant: string): string => (tenant === '' ? uid : `${uid}@${tenant}`)

/** Reverses `tenantUid`. A uid has at most 40 letters, digits, underscores and hyphens, as in Grafana. */
export function splitTenantUid(text: string): Readonly<{ uid: string; tenant: string }> {
  const [, uid = text, tenant = ''] = /^([\w-]{1,40})@(.+)$/s.exec(text) ?? []
  return { uid, tenant }
}

/** The built-in dashboard to which the overview links a machine. */
export const machineDashboardUid = 'promhive-machine'
