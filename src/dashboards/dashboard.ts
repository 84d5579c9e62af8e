// Converts a dashboard in any format that Grafana ever wrote into the format that the web application draws.
import type { CalendarData, DashboardData } from '../../protocols/http/dashboards.ts'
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

export type Place = Readonly<{ uid: string; folder: string; isOwn: boolean; readOnly: string }>

export function dashboardOf(
  given: Json,
  { uid, folder, isOwn, readOnly }: Place,
): Omit<DashboardData, 'scrapeInterval'> {
  const file = withInputs(given)
  const sourceOf = sourcesOf(file)
  const panels = allPanels(file).map((panel) => withLibraryModel(panel, file))
  const byId = new Map(
    panels.flatMap((panel) => (numberOf(panel['id']) === null ? [] : [[numberOf(panel['id'])!, panel] as const])),
  )
  const context = {
    sourceOf,
    byId,
    schemaVersion: numberOf(file['schemaVersion']) ?? Infinity,
    distinctSources: distinctSources(
      panels.flatMap((panel) => queriesOf(panel, sourceOf, byId).sources),
      file,
    ),
    variableRemarks: variableRemarksOf(file, sourceOf),
  }
  const converted = panels.map((panel) => panelOf(panel, context))
  const calendar = calendarOf(file)
  const remarks = [
    ...(isZone(calendar.zone) ? [] : [`the time zone ${calendar.zone}`]),
    ...recordsOf(recordOf(file['templating'])['list']).flatMap(({ type, name, enableGroupBy }) =>
      type === 'groupby' || enableGroupBy === true ? [`the grouping by $${textOf(name)}`] : [],
    ),
    ...converted.flatMap(({ kind, title, missing }) =>
      kind === 'row' && missing !== '' ? [`${missing.replace('not shown: ', '')} (row ${title})`] : [],
    ),
  ]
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
    missing: missingText(remarks),
    variables: variablesOf(file, sourceOf),
    annotations: annotationsOf(file, sourceOf),
    panels: converted,
    links: recordsOf(file['links']).map(linkOf),
    isOwn,
    readOnly,
  }
}

function calendarOf({ timezone, weekStart, fiscalYearStartMonth }: Json): CalendarData {
  return {
    // Most files say `browser`, which must not override the zone that the viewer has chosen
    zone: /^(browser|default)$/i.test(textOf(timezone)) ? '' : textOf(timezone),
    weekStart: weekStart === 'sunday' ? 0 : weekStart === 'saturday' ? 6 : 1,
    fiscalMonth: numberOf(fiscalYearStartMonth) ?? 0,
  }
}

function isZone(timeZone: string): boolean {
  // The first use of `Intl` costs memory
  if (/^(utc)?$/i.test(timeZone)) return true
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone !== ''
  } catch {
    return false
  }
}
