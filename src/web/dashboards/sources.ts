// Classifies the data sources of a dashboard. Every Prometheus data source stands for this server. For other sources,
// only a name is kept, for remarks.
import { recordOf, recordsOf, textOf, type Json } from './json.ts'

const prometheusTypes = /prometheus|victoriametrics-(metrics-)?datasource|mimir|thanos|cortex/i
const displayNames: Readonly<Record<string, string>> = {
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

export type Source = Readonly<{
  /**
   * `prometheus` stands for this server, `mixed` leaves the choice to each query, and `panel` reuses another panel's
   * result. `unknown` has no type in the file, so that it is guessed from the query.
   */
  kind: 'prometheus' | 'mixed' | 'panel' | 'other' | 'unknown'
  /** For `prometheus` and `unknown`, the name is as in the file, or `$variable`. */
  name: string
}>

export type SourceClassifier = (datasource: unknown) => Source

/** Returns a function that classifies the `datasource` of a panel, query or variable: a name, or `{ type, uid }`. */
export function sourceClassifierFor(dashboard: Json): SourceClassifier {
  /** For each variable that selects a data source, the type of that source. */
  const typesByVariable = new Map<string, string>()
  for (const input of recordsOf(dashboard['__inputs']))
    typesByVariable.set(textOf(input['name']), textOf(input['pluginId']))
  for (const { type, name, query } of recordsOf(recordOf(dashboard['templating'])['list']))
    if (type === 'datasource') typesByVariable.set(textOf(name), textOf(query))

  return (datasource) => {
    const isText = typeof datasource === 'string'
    const uid = isText ? datasource : textOf(recordOf(datasource)['uid'])
    const type = isText ? '' : textOf(recordOf(datasource)['type'])
    if (uid === '-- Mixed --') return { kind: 'mixed', name: '' }
    if (uid === '-- Dashboard --') return { kind: 'panel', name: '' }

    // `datasource` is the type of Grafana's built-in sources, and names no plugin
    const declaredType = type === 'datasource' ? '' : type
    // The uid may refer to a variable, as `$name`, `${name}` or `[[name]]`
    const [, variable] = /^\$\{?(\w+)/.exec(uid) ?? /^\[\[(\w+)/.exec(uid) ?? []
    if (variable !== undefined) {
      const name = typesByVariable.has(variable) ? `$${variable}` : ''
      return classify(declaredType || (typesByVariable.get(variable) ?? ''), uid, name)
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
  if (prometheusTypes.test(type)) return { kind: 'prometheus', name }
  if (Object.hasOwn(displayNames, type)) return { kind: 'other', name: displayNames[type]! }
  if (type !== '') return { kind: 'other', name: type.replace(/^grafana-|-datasource$/g, '') }

  // Older files have only the user's name for the data source, which may reveal its type
  const guessedType = Object.keys(displayNames).find((otherType) => uid.toLowerCase().includes(otherType))
  return guessedType === undefined ? { kind: 'unknown', name } : { kind: 'other', name: displayNames[guessedType]! }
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

  const explicitNames = new Set(used.filter((name) => name !== '' && name !== 'default'))
  const namesByForm = Map.groupBy(explicitNames, formOf)
  const differIgnoringCase = (names: string[]): boolean => new Set(names.map((name) => name.toLowerCase())).size > 1
  const distinctWithinForm = [...namesByForm.values()].filter(differIgnoringCase).flat()

  const fixedNames = namesByForm.get('fixed') ?? []
  const hasOtherForms = used.some((name) => !fixedNames.includes(name))
  const distinctFixedNames = hasOtherForms ? fixedNames.filter((name) => !isMainSource(name, dashboard)) : []
  return new Set([...distinctWithinForm, ...distinctFixedNames])
}

/** Whether a fixed name is the one that Grafana suggests for the first source, or the saved choice of a variable. */
function isMainSource(name: string, dashboard: Json): boolean {
  const variables = recordsOf(recordOf(dashboard['templating'])['list']).filter(({ type }) => type === 'datasource')
  return (
    name.toLowerCase() === 'prometheus' ||
    variables.some(({ current }) => Object.values(recordOf(current)).includes(name))
  )
}
