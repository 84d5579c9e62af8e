// Converts a dashboard in any format that Grafana ever wrote into the format that the web application draws.
import type { CalendarData, DashboardData } from '../../../protocols/http/dashboards/dashboards.ts'
import { annotationsOf } from './annotations.ts'
import { withInputs, withLibraryModel } from './exports.ts'
import { linkOf } from './fields.ts'
import { numberOf, recordOf, recordsOf, textOf, textsOf, type Json } from './json.ts'
import { missingText, panelOf } from './panels.ts'
import { queriesOf } from './queries.ts'
import { variableRemarksOf } from './remarks/variables.ts'
import { allPanels } from './rows.ts'
import { distinctSources, sourcesOf } from './sources.ts'
import { variablesOf } from './variables.ts'

/**
 * What the server's collection of dashboards knows of this one. `isOwn`: it is built in. `readOnly`: why it cannot be
 * edited, or ''.
 */
export type Place = Readonly<{ uid: string; folder: string; isOwn: boolean; readOnly: string }>

export function dashboardOf(
  given: Json,
  { uid, folder, isOwn, readOnly }: Place,
): Omit<DashboardData, 'scrapeInterval'> {
  // An exported dashboard has its constants (inputs) and library panels in separate sections, which are filled in
  const file = withInputs(given)
  const sourceOf = sourcesOf(file)
  const panels = allPanels(file).map((panel) => withLibraryModel(panel, file))
  // A panel may reuse the queries of another one, which it names by id
  const byId = new Map(
    panels.flatMap((panel) => (numberOf(panel['id']) === null ? [] : [[numberOf(panel['id'])!, panel] as const])),
  )

  // What the conversion of a panel needs from the whole dashboard. `sourceOf` classifies a data source.
  // `distinctSources` and `variableRemarks` serve the remarks, which name the settings that are not applied
  const context = {
    sourceOf,
    byId,
    // A file without a version is taken to be current
    schemaVersion: numberOf(file['schemaVersion']) ?? Infinity,
    distinctSources: distinctSources(
      panels.flatMap((panel) => queriesOf(panel, sourceOf, byId).sources),
      file,
    ),
    variableRemarks: variableRemarksOf(file, sourceOf),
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
    variables: variablesOf(file, sourceOf),
    annotations: annotationsOf(file, sourceOf),
    panels: converted,
    links: recordsOf(file['links']).map(linkOf),
    isOwn,
    readOnly,
  }
}

/**
 * The dashboard's own settings that are not supported. Those of rows are included, because a row cannot show remarks.
 */
function remarksOf(file: Json, calendar: CalendarData, panels: DashboardData['panels']): string[] {
  const remarks: string[] = []
  if (!isZone(calendar.zone)) remarks.push(`the time zone ${calendar.zone}`)

  for (const { type, name, enableGroupBy } of recordsOf(recordOf(file['templating'])['list']))
    if (type === 'groupby' || enableGroupBy === true) remarks.push(`the grouping by $${textOf(name)}`)

  for (const { kind, title, missing } of panels)
    if (kind === 'row' && missing !== '') remarks.push(`${missing.replace('not shown: ', '')} (row ${title})`)
  return remarks
}

/** The first day of the week, numbered as by `Date`. The default is Monday. */
function weekStartOf(name: unknown): CalendarData['weekStart'] {
  if (name === 'sunday') return 0
  return name === 'saturday' ? 6 : 1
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
  // The usual zones are accepted without `Intl`, whose first use costs memory
  if (/^(utc)?$/i.test(timeZone)) return true
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone !== ''
  } catch {
    return false
  }
}
