// In Grafana's new format, sections (rows and tabs) have variables of their own. They become variables of the whole
// dashboard, because all tabs are shown on one page. If a different variable already has the name, the section's
// variable gets a suffix (`job` becomes `job_3`), and the references within the section are rewritten.
import { variableReference } from '../../../protocols/http/dashboards/syntax.ts'
import { recordOf, recordsOf, textOf, type Json } from './json.ts'

/** Maps the name of a section's variable in the file to its name in the converted dashboard. */
export type Renames = ReadonlyMap<string, string>

const nameOf = (variable: Json): string => textOf(recordOf(variable['spec'])['name'])

/** Rewrites `$name`, `[[name]]` and `${name}` in all strings of the JSON. */
export function withRenames(json: Json, renames: Renames): Json {
  if ([...renames].every(([from, to]) => from === to)) return json
  // The parameters are the groups of `variableReference`: exactly one of the three forms has the name
  const renameReference = (
    whole: string,
    plain?: string,
    bracketed?: string,
    _format?: string,
    braced?: string,
  ): string => whole.replace((plain ?? bracketed ?? braced)!, (name) => renames.get(name) ?? name)
  return JSON.parse(JSON.stringify(json), (_, value: unknown) =>
    typeof value === 'string' ? value.replace(variableReference, renameReference) : value,
  ) as Json
}

export class SectionVariables {
  readonly #byName: Map<string, Json>

  constructor(dashboard: Json) {
    this.#byName = new Map(recordsOf(dashboard['variables']).map((variable) => [nameOf(variable), variable]))
  }

  get all(): readonly Json[] {
    return [...this.#byName.values()]
  }

  /**
   * Adds a section's variables, and returns the renames that apply within the section.
   * @param outerRenames the renames of the enclosing sections.
   */
  add(section: Json, outerRenames: Renames): Renames {
    const renames = new Map(outerRenames)
    for (const original of recordsOf(section['variables'])) {
      const name = nameOf(original)
      const variable = withRenames({ ...original, isOfSection: true }, renames)

      const existing = this.#byName.get(name)
      const keepsName = existing === undefined || JSON.stringify(existing) === JSON.stringify(variable)
      if (keepsName) {
        this.#byName.set(name, variable)
        renames.set(name, name)
        continue
      }

      let suffix = this.#byName.size + 1
      while (this.#byName.has(`${name}_${suffix}`)) suffix++
      const uniqueName = `${name}_${suffix}`
      const spec = recordOf(variable['spec'])
      const label = `${textOf(spec['label']) || name} (${textOf(section['title']) || suffix})`
      this.#byName.set(uniqueName, { ...variable, spec: { ...spec, name: uniqueName, label } })
      renames.set(name, uniqueName)
    }
    return renames
  }
}
