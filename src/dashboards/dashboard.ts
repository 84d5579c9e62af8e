// Converts a dashboard in any format that Grafana ever wrote into the format that the web application draws.
import type { DashboardData } from '../../protocols/http/dashboards.ts'
import { annotationsOf } from './annotations.ts'
import { linkOf } from './fields.ts'
import { numberOf, recordOf, recordsOf, textOf, textsOf, type Json } from './json.ts'
import { panelOf } from './panels.ts'
import { allPanels } from './rows.ts'
import { sourcesOf } from './sources.ts'
import { variablesOf } from './variables.ts'

export type Place = Readonly<{ uid: string; folder: string; isOwn: boolean; readOnly: string }>

export function dashboardOf(file: Json, { uid, folder, isOwn, readOnly }: Place): Omit<DashboardData, 'scrapeInterval'> {
  const sourceOf = sourcesOf(file)
  const panels = allPanels(file)
  const byId = new Map(panels.flatMap((panel) => (numberOf(panel['id']) === null ? [] : [[numberOf(panel['id'])!, panel] as const])))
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
    variables: variablesOf(file, sourceOf),
    annotations: annotationsOf(file, sourceOf),
    panels: panels.map((panel) => panelOf(panel, sourceOf, byId)),
    links: recordsOf(file['links']).map(linkOf),
    isOwn,
    readOnly,
  }
}
