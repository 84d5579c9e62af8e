// Converts a dashboard in any format that Grafana ever wrote into the format that the web application draws.
import type { CalendarData, DashboardData } from '../../../protocols/http/dashboards/dashboards.ts'
import { annotationsOf } from './annotations.ts'
import { withInputs, withLibraryModel } from './exports.ts'
import { linkOf } from './fields.ts'
import { numberOf, recordOf, recordsOf, textOf, textsOf, type Json } from './json.ts'
import { missingText, panelOf, type PanelContext } from './panels.ts'
import { queriesOf } from './queries.ts'
import { variableRemarksOf } from './remarks/variables.ts'
import { allPanels } from './rows.ts'
import { distinctSources, sourceClassifierFor } from './sources.ts'
import { variablesOf } from './variables.ts'

/** What the server's collection of dashboards knows about one of them, besides its file. */
export type DashboardListing = Readonly<{
  uid: string
  folder: string
  /** Whether the dashboard is built in. */
  isOwn: boolean
  /** Why the dashboard cannot be edited; '' if it can. */
  readOnly: string
}>

export function dashboardOf(
  original: Json,
  { uid, folder, isOwn, readOnly }: DashboardListing,
): Omit<DashboardData, 'scrapeInterval'> {
  // An exported dashboard has its constants (inputs) and library panels in separate sections, which are filled in
  const file = withInputs(original)
  const classifySource = sourceClassifierFor(file)
  const panels = allPanels(file).map((panel) => withLibraryModel(panel, file))
  // A panel may reuse the queries of another one, which it names by id
  const panelsById = new Map<number, Json>()
  for (const panel of panels) {
    const id = numberOf(panel['id'])
    if (id !== null) panelsById.set(id, panel)
  }

  // `distinctSources` and `variableRemarks` serve the remarks, which name the settings that are not applied
  const context: PanelContext = {
    classifySource,
    panelsById,
    // A file without a version is taken to be current
    schemaVersion: numberOf(file['schemaVersion']) ?? Infinity,
    distinctSources: distinctSources(
      panels.flatMap((panel) => queriesOf(panel, classifySource, panelsById).sources),
      file,
    ),
    variableRemarks: variableRemarksOf(file, classifySource),
  }
  const converted = panels.map((panel) => panelOf(panel, context))

  const calendar = calendarOf(file)
  const time = recordOf(file['time'])
  return {
    uid,
    title: textOf(file['title']) || uid,
    description: textOf(file['description']),
    folder,
    tags: textsOf(file['tags']),
    from: textOf(time['from']) || 'now-6h',
    to: textOf(time['to']) || 'now',
    refresh: file['refresh'] === false ? '' : textOf(file['refresh']),
    calendar,
    nowDelay: textOf(recordOf(file['timepicker'])['nowDelay']),
    // A text such as `not shown: the time zone X` that tells users which settings are not applied; '' if all are
    missing: missingText(remarksOf(file, calendar, converted)),
    variables: variablesOf(file, classifySource),
    annotations: annotationsOf(file, classifySource),
    panels: converted,
    links: recordsOf(file['links']).map(linkOf),
    isOwn,
    readOnly,
  }
}

/** The dashboard's settings that are not supported. Those of rows are included, because a row cannot show remarks. */
function remarksOf(file: Json, calendar: CalendarData, panels: DashboardData['panels']): string[] {
  const remarks: string[] = []
  if (!isZone(calendar.zone)) remarks.push(`the time zone ${calendar.zone}`)

  for (const { type, name, enableGroupBy } of recordsOf(recordOf(file['templating'])['list']))
    if (type === 'groupby' || enableGroupBy === true) remarks.push(`the grouping by $${textOf(name)}`)

  for (const { kind, title, missing } of panels)
    if (kind === 'row' && missing !== '') remarks.push(`${missing.replace('not shown: ', '')} (row ${title})`)
  return remarks
}

/** Numbered as by `Date`. */
const weekdays = { sunday: 0, monday: 1, saturday: 6 } as const

function weekStartOf(name: unknown): CalendarData['weekStart'] {
  if (name === 'sunday') return weekdays.sunday
  return name === 'saturday' ? weekdays.saturday : weekdays.monday
}

function calendarOf({ timezone, weekStart, fiscalYearStartMonth }: Json): CalendarData {
  return {
    // Most files say `browser`, which must not override the zone that the viewer has chosen
    zone: /^(browser|default)$/i.test(textOf(timezone)) ? '' : textOf(timezone),
    weekStart: weekStartOf(weekStart),
    fiscalMonth: numberOf(fiscalYearStartMonth) ?? 0,
  }
}

function isZone(timeZone: string): boolean {
  // UTC and '' (the viewer's zone) are accepted without `Intl`, whose first use costs memory
  if (/^(utc)?$/i.test(timeZone)) return true
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone !== ''
  } catch {
    return false
  }
}
