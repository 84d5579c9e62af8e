// Edits one panel in the format that Grafana writes since version 13.
//
// Each part of the panel is wrapped as `{ kind, spec }`: `data` has the queries and transformations, and `vizConfig`
// the panel's type, options and field settings. format.ts describes the methods.
import { listOf, recordOf, textOf, type Json } from '../json.ts'
import { defaultsOf, listAt, mutable, objectAt, type EditablePanel, type Mutable } from './format.ts'

/** The `spec` of a wrapped part; a new empty object, which is not part of the JSON, if there is none. */
export const specOf = (owner: unknown): Mutable => mutable(mutable(owner)['spec'])
/** A new, empty Prometheus query. */
export const dataQuery = (): Mutable => ({ kind: 'DataQuery', group: 'prometheus', version: 'v0', spec: {} })

/** A panel's queries, as the JSON has them. */
const queryListOf = (panel: unknown): readonly unknown[] => listOf(specOf(specOf(panel)['data'])['queries'])

/** The first Prometheus query of any panel in the dashboard. */
function prometheusQueryIn(elements: Json): unknown {
  const queries = Object.values(elements).flatMap(queryListOf)
  return queries.find((panelQuery) => {
    const { group, kind } = recordOf(specOf(panelQuery)['query'])
    return group === 'prometheus' || kind === 'prometheus'
  })
}

export class ResourcePanel implements EditablePanel {
  readonly json: Mutable
  /** Always empty, because only panels of the classic format are converted from obsolete types. */
  readonly oldType = ''
  readonly #apiVersion: string
  readonly #elements: Json

  /**
   * @param apiVersion the resource's version; '' if the file has only its `spec`.
   * @param elements all panels of the dashboard, by name.
   */
  constructor(json: Mutable, apiVersion: string, elements: Json) {
    this.#elements = elements
    this.json = json
    this.#apiVersion = apiVersion
  }

  get type(): string {
    const { group, kind } = recordOf(specOf(this.json)['vizConfig'])
    return textOf(group ?? kind)
  }

  /** The first versions of the format have the type in `kind`, and later ones in `group`. */
  set type(type: string) {
    const config = objectAt(this.json, 'spec', 'vizConfig')
    config['group' in config ? 'group' : 'kind'] = type
  }

  get queries(): EditablePanel['queries'] {
    const queries = queryListOf(this.json).map(specOf)
    return queries.map(({ refId, query }) => ({ ref: textOf(refId), spec: specOf(query) }))
  }

  /** The object with the panel's `title` and `description`. */
  heading(): Mutable {
    return objectAt(this.json, 'spec')
  }

  setUnit(unit: string): void {
    defaultsOf(this)['unit'] = unit || undefined
  }

  setContent(content: string): void {
    this.options()['content'] = content
  }

  fieldConfig(): Mutable {
    return objectAt(this.json, 'spec', 'vizConfig', 'spec', 'fieldConfig')
  }

  options(): Mutable {
    return objectAt(this.json, 'spec', 'vizConfig', 'spec', 'options')
  }

  transformations(): ReturnType<EditablePanel['transformations']> {
    return this.#transformations
      .map(mutable)
      .map((step) => ({ id: textOf(step['group'] ?? step['kind']), spec: specOf(step) }))
  }

  /** The alpha and beta versions of the format have the id in `kind`. */
  addTransformation(index: number, id: string, options: Json): void {
    const isEarlyVersion = /alpha|beta/.test(this.#apiVersion)
    const transformation = isEarlyVersion
      ? { kind: id, spec: { id, options } }
      : { kind: 'Transformation', group: id, spec: { options } }
    this.#transformations.splice(index, 0, transformation)
  }

  removeTransformation(index: number): void {
    this.#transformations.splice(index, 1)
  }

  /** `ref` is Grafana's letter for the query. */
  addQuery(ref: string): void {
    // The new query takes its data source from the panel's last query, or else from another panel
    const example = structuredClone(specOf(this.#queries.at(-1) ?? prometheusQueryIn(this.#elements)))
    const query = { ...dataQuery(), ...recordOf(example['query']), spec: { expr: '' } }
    this.#queries.push({
      kind: 'PanelQuery',
      spec: { refId: ref, hidden: false, datasource: example['datasource'], query },
    })
  }

  removeQuery(index: number): void {
    this.#queries.splice(index, 1)
  }

  get #transformations(): unknown[] {
    return listAt(objectAt(this.json, 'spec', 'data', 'spec'), 'transformations')
  }

  get #queries(): unknown[] {
    return listAt(objectAt(this.json, 'spec', 'data', 'spec'), 'queries')
  }
}
