// Resolves what Grafana adds to a dashboard that is exported for another instance: `__elements` has its library panels,
// and `__inputs` the values of its constants.
//
// A library panel is stored apart from the dashboards, which refer to it by uid. Its definition is its `model`.
import { defined, recordOf, recordsOf, textOf, type Json } from './json.ts'

/** The library panel to which a panel refers; null if it is an ordinary panel, or if the file lacks it. */
export function libraryModelOf(panel: Json, dashboard: Json): Json | null {
  const { uid } = recordOf(panel['libraryPanel'])
  if (uid === undefined) return null
  // `__elements` is an object by uid, or in Grafana 8 a list. `Object.values` reads both
  const elements = recordsOf(Object.values(dashboard['__elements'] ?? {}))
  const model = recordOf(elements.find((element) => element['uid'] === uid)?.['model'])
  return 'type' in model ? model : null
}

/** Fills in the library panel to which a panel refers. If the file lacks it, the type becomes `library-panel`. */
export function withLibraryModel(panel: Json, dashboard: Json): Json {
  const model = libraryModelOf(panel, dashboard)
  // The panel keeps its own id and position. `defined` drops the undefined members
  if (model !== null) return { ...panel, ...model, ...defined<Json>({ id: panel['id'], gridPos: panel['gridPos'] }) }

  const { uid, name } = recordOf(panel['libraryPanel'])
  // In older files, the panel has a full copy of the library panel besides the reference
  const isReference = uid !== undefined && !('targets' in panel) && !('options' in panel)
  return isReference ? { ...panel, type: 'library-panel', title: textOf(panel['title']) || name } : panel
}

/** Replaces `${VAR_NAME}` by the value that Grafana's import would suggest. */
export function withInputs(dashboard: Json): Json {
  const constants = recordsOf(dashboard['__inputs']).filter(({ type }) => type === 'constant')
  if (constants.length === 0) return dashboard

  const valuesByReference = new Map(constants.map(({ name, value }) => [`\${${textOf(name)}}`, value]))
  const variables = recordsOf(recordOf(dashboard['templating'])['list']).map((variable) => {
    const value = valuesByReference.get(textOf(variable['query']))
    return value === undefined ? variable : { ...variable, query: value, current: { value } }
  })

  // Some files use the constants directly in queries, so each also becomes a variable, unless its name is taken
  const constantVariables = constants
    .filter(({ name }) => !variables.some((variable) => variable['name'] === name))
    .map(({ name, value }) => ({ type: 'constant', name, query: value }))
  return { ...dashboard, templating: { list: [...variables, ...constantVariables] } }
}
