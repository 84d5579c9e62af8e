// Classifies the data sources of a dashboard. Every Prometheus data source stands for this server. For other sources,
// only a name is kept, for remarks.
import { recordOf, recordsOf, textOf, type Json } from './json.ts'

const prometheusTypes = /prometheus|victoriametrics-(metrics-)?datasource|mimir|thanos|cortex/i
const names: Readonly<Record<string, string>> = {
  loki: 'Loki',
  elasticsearch: 'Elasticsearch',
  influxdb: 'InfluxDB',
  cloudwatch: 'CloudWatch',
  graphite: 'Graphite',
  tempo: 'Tempo',
  mysql: 'MySQL',
  postgres: 'PostgreSQL',
  grafana: 'Grafana itself',
  __expr__: "Grafana's expressions",
}

/**
 * Kinds: `own` is this server, `mixed` leaves the choice to each query, `panel` reuses another panel's result, and ''
 * is unknown, so that it is guessed from the query. For `own` and '', `name` is as in the file, or `$variable`.
 */
export type Source = Readonly<{ kind: '' | 'own' | 'mixed' | 'panel' | 'other'; name: string }>

export type SourceOf = (datasource: unknown) => Source

/** Returns a function that classifies the `datasource` of a panel, query or variable: a name, or `{ type, uid }`. */
export function sourcesOf(dashboard: Json): SourceOf {
  /** For each variable that selects a data source, the type of that source. */
  const variables = new Map<string, string>()
  for (const input of recordsOf(dashboard['__inputs'])) variables.set(textOf(input['name']), textOf(input['pluginId']))
  for (const { type, name, query } of recordsOf(recordOf(dashboard['templating'])['list']))
    if (type === 'datasource') variables.set(textOf(name), textOf(query))

  return (datasource) => {
    const isText = typeof datasource === 'string'
    const uid = isText ? datasource : textOf(recordOf(datasource)['uid'])
    const type = isText ? '' : textOf(recordOf(datasource)['type'])
    if (uid === '-- Mixed --') return { kind: 'mixed', name: '' }
    if (uid === '-- Dashboard --') return { kind: 'panel', name: '' }

    // `datasource` is the type of Grafana's built-in sources, and names no plugin
    const declaredType = type === 'datasource' ? '' : type
    const variable = /^\$\{?(\w+)/.exec(uid)?.[1] ?? /^\[\[(\w+)/.exec(uid)?.[1]
    if (variable !== undefined) {
      const name = variables.has(variable) ? `$${variable}` : ''
      return classify(declaredType || (variables.get(variable) ?? ''), uid, name)
    }

    const isGrafana = uid === '-- Grafana --' || uid === 'grafana'
    return classify(declaredType || (isGrafana ? 'grafana' : ''), uid, uid)
  }
}

/**
 * @param type the id of Grafana's plugin; '' if the file does not name it.
 * @param name the name for a Prometheus source, or one of an unknown kind.
 */
function classify(type: string, uid: string, name: string): Source {
  if (prometheusTypes.test(type)) return { kind: 'own', name }
  if (type !== '')
    return {
      kind: 'other',
      name: Object.hasOwn(names, type) ? names[type]! : type.replace(/^grafana-|-datasource$/g, ''),
    }

  // older files have the user's name for the data source
  const named = Object.keys(names).find((one) => uid.toLowerCase().includes(one))
  return named === undefined ? { kind: '', name } : { kind: 'other', name: names[named]! }
}

/**
 * The Prometheus data sources that probably mean different servers, so that this server cannot stand for all of them. A
 * source has one of three forms: a variable, an input of an exported file (`__inputs`), or a fixed name. Sources count
 * as distinct if several have the same form, and so does a fixed name beside another form.
 * @param used the names of the sources of all queries.
 */
export function distinctSources(used: readonly string[], dashboard: Json): ReadonlySet<string> {
  const inputs = recordsOf(dashboard['__inputs']).map(({ name }) => `$${textOf(name)}`)
  const formOf = (name: string): string => {
    if (inputs.includes(name)) return 'input'
    return name.startsWith('$') ? 'variable' : 'fixed'
  }

  const forms = Map.groupBy(new Set(used.filter((name) => name !== '' && name !== 'default')), formOf)
  const ofOneForm = [...forms.values()].filter((all) => new Set(all.map((name) => name.toLowerCase())).size > 1).flat()

  const fixed = forms.get('fixed') ?? []
  const hasOtherForms = used.some((name) => !fixed.includes(name))
  return new Set([...ofOneForm, ...fixed.filter((name) => hasOtherForms && !isMainSource(name, dashboard))])
}

/** Whether a fixed name is the one that Grafana suggests for the first source, or the saved choice of a variable. */
function isMainSource(name: string, dashboard: Json): boolean {
  const variables = recordsOf(recordOf(dashboard['templating'])['list']).filter(({ type }) => type === 'datasource')
  return (
    name.toLowerCase() === 'prometheus' ||
    variables.some(({ current }) => Object.values(recordOf(current)).includes(name))
  )
}
