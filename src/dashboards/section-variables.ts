// In Grafana's new format, rows and tabs have variables of their own. They become variables of the whole dashboard,
// because all tabs are shown on one page. One whose name is taken by a different variable gets a number, in its
// section's references too.
import { variableReference } from '../../protocols/http/dashboard-syntax.ts'
import { recordOf, recordsOf, textOf, type Json } from './json.ts'

/** The names of a section's variables, by their names in the file. */
export type Renames = ReadonlyMap<string, string>

const nameOf = (variable: Json): string => textOf(recordOf(variable['spec'])['name'])

export function withRenames(json: Json, renames: Renames): Json {
  if ([...renames].every(([from, to]) => from === to)) return json
  const renamed = (whole: string, a?: string, b?: string, _format?: string, c?: string): string =>
    whole.replace((a ?? b ?? c)!, (name) => renames.get(name) ?? name)
  return JSON.parse(JSON.stringify(json), (_, value: unknown) =>
    typeof value === 'string' ? value.replace(variableReference, renamed) : value,
  ) as Json
}

export class SectionVariables {
  readonly #byName: Map<string, Json>

  constructor(dashboard: Json) {
    this.#byName = new Map(recordsOf(dashboard['variables']).map((one) => [nameOf(one), one]))
  }

  get all(): readonly Json[] {
    return [...this.#byName.values()]
  }

  /** Returns the renames that apply within the section. */
  add(section: Json, outer: Renames): Renames {
    const renames = new Map(outer)
    for (const given of recordsOf(section['variables'])) {
      const name = nameOf(given)
      const variable = withRenames({ ...given, isOfSection: true }, renames)
      if (JSON.stringify(this.#byName.get(name) ?? variable) === JSON.stringify(variable)) {
        this.#byName.set(name, variable)
        renames.set(name, name)
        continue
      }
      let count = this.#byName.size + 1
      while (this.#byName.has(`${name}_${count}`)) count++
      const unique = `${name}_${count}`
      const spec = recordOf(variable['spec'])
      const label = `${textOf(spec['label']) || name} (${textOf(section['title']) || count})`
      this.#byName.set(unique, { ...variable, spec: { ...spec, name: unique, label } })
      renames.set(name, unique)
    }
    return renames
  }
}
