// Links in a dashboard's file. Links to other dashboards lead to pages of this application. Of other links, only web
// addresses are allowed.
//
// `scope` has the values of the dashboard's variables by name. A data link is one that belongs to a single value, such
// as a cell of a table.
import type { LinkData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { webLink } from '../text.ts'
import { inAddress, type Held, type Scope } from './variables/variables.ts'

/** A link with its variables replaced. `isElsewhere`: it leads out of this application. */
export type Followed = Readonly<{ title: string; href: string; isElsewhere: boolean }>

/** The value that a data link refers to, with its series, and with its row if it is in a table. */
export type Row = Readonly<{
  value: string
  name?: string
  timeMs?: number
  cells: readonly Readonly<{ name: string; originalName?: string; text: string }>[]
  labels: Readonly<Record<string, string>>
}>

/** Fields and labels are named as `.name` or `["name"]`. A format such as `:raw` is accepted, but has no effect. */
const references = {
  name: /\$\{__(?:series\.name|field\.name|field\.displayName)(?::\w+)?\}/g,
  time: /\$\{__value\.time(?::\w+)?\}/g,
  field: /\$\{__data\.fields(?:\.(\w+)|\[["']?([^\]"']+)["']?\])(?:\.\w+)?(?::\w+)?\}/g,
  label: /\$\{__field\.labels(?:\.(\w+)|\[["']?([^\]"']+)["']?\])(?::\w+)?\}/g,
  numberedCell: /\$\{?__cell_(\d+)(?::\w+)?\}?/g,
  value: /\$\{?__cell(?::\w+)?\}?|\$\{__value\.(?:raw|text|numeric)(?::\w+)?\}/g,
}

/** Replaces references such as `${__field.labels.pod}`. */
export function ofRow(
  template: string,
  { value, name, timeMs, cells, labels }: Row,
  escape: (text: string) => string,
): string {
  const text = (found: string | undefined): string => escape(found ?? '')
  const cellOf = (key: string) =>
    cells.find((cell) => cell.name === key || cell.originalName === key) ?? cells[Number(key)]

  return template
    .replace(references.name, () => text(name))
    .replace(references.time, () => String(timeMs ?? ''))
    .replace(references.field, (_, dotted?: string, indexed?: string) => text(cellOf(dotted ?? indexed ?? '')?.text))
    .replace(references.label, (_, dotted?: string, indexed?: string) => text(labels[dotted ?? indexed ?? '']))
    .replace(references.numberedCell, (_, at: string) => text(cells[Number(at)]?.text))
    .replace(references.value, () => text(value))
}

/**
 * The chosen values as URL parameters: `var-job=a&var-job=b`. Leaves out built-in variables, which are plain strings,
 * and those that choose a data source.
 */
const variablesOf = (scope: Scope): string =>
  Object.values(scope)
    .filter((held): held is Held => typeof held !== 'string')
    .flatMap(({ variable, chosen }) =>
      variable.kind === 'source'
        ? []
        : chosen.map((value) => `var-${encodeURIComponent(variable.name)}=${encodeURIComponent(value)}`),
    )
    .join('&')

/**
 * Null if the link must not be opened. @param time `from=…&to=…` of the page. Fills the variables and the clicked value
 * (`row`) into a link.
 */
export function followed(link: LinkData, scope: Scope, time: string, row?: Row): Followed | null {
  // Adds Grafana's two built-in variables for links
  const all = { ...scope, __url_time_range: time, __all_variables: variablesOf(scope) }
  const own = row === undefined ? link.url : ofRow(link.url, row, encodeURIComponent)
  let url = inAddress(own, all).trim()

  const added = [...(link.keepsTime ? [time] : []), ...(link.keepsVariables ? [variablesOf(scope)] : [])]
    .filter((part) => part !== '')
    .join('&')
  if (added !== '') url += `${url.includes('?') ? '&' : '?'}${added}`

  const title = (row === undefined ? link.title : ofRow(link.title, row, String)) || 'Open'
  // Grafana's address of a dashboard is `d/<uid>/<slug>?<query>`
  const dashboard = /^(?:\.?\/)?(?:grafana\/)?d\/([^/?#]+)[^?]*(?:\?(.*))?$/.exec(url)
  if (dashboard !== null) {
    const [, uid, query] = dashboard
    const parameters = query === undefined ? '' : `&${query}`
    return { title, href: `dashboard?uid=${uid!}${parameters}`, isElsewhere: false }
  }

  const href = webLink(url)
  return href === null ? null : { title, href, isElsewhere: true }
}
