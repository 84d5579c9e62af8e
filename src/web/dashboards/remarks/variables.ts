// Finds references to variables that do not get the values that Grafana would give them. Each gets a remark: a phrase
// that the panel lists after "not shown:".
import { isDateFormat, variableFormats, variableReference } from '../../../../protocols/http/dashboards/syntax.ts'
import { recordOf, recordsOf, textOf, type Json } from '../json.ts'
import type { SourceOf } from '../sources.ts'
import { keepsSavedValues, variableOf } from '../variables.ts'

/** Built-in variables that describe the Grafana installation and its user, and so have no values here. */
const ofGrafana = ['__user', '__org', '__namespace', '__theme', '__url', '__timezone']

export type VariableRemarks = (text: string) => readonly string[]

function formatRemarks(given: string): readonly string[] {
  const [id, ...parameters] = given.split(':')
  const pattern = parameters.join(':')
  const isKnown =
    variableFormats.some((one) => one === id) && (id !== 'date' || pattern === 'seconds' || isDateFormat(pattern))
  return given === '' || isKnown ? [] : [`the variable format ${given}`]
}

/** Returns a function that names what is wrong with the variables in a text, and with those on which they depend. */
export function variableRemarksOf(dashboard: Json, sourceOf: SourceOf): VariableRemarks {
  // By name: the variable's JSON, and its converted form, which is null if the variable is not supported
  const declared = new Map(
    recordsOf(recordOf(dashboard['templating'])['list']).map((one) => [
      textOf(one['name']),
      { json: one, converted: variableOf(one, sourceOf) },
    ]),
  )

  return (text) => {
    const remarks = new Set<string>()
    // The loop also visits the texts that it adds
    const texts = new Set([text])
    for (const next of texts) {
      // A reference is `$name`, `[[name:format]]` or `${name.field:format}`
      const references = next.matchAll(variableReference)
      for (const [whole, plain, bracketed, bracketedFormat, braced, field, bracedFormat] of references) {
        const name = (plain ?? bracketed ?? braced)!
        const found = declared.get(name)
        const isUnsupported = found !== undefined && (found.converted === null || field !== undefined)
        if (ofGrafana.includes(name) || isUnsupported) remarks.add(`the variable ${whole}`)
        // A variable that queries another data source has only the values that were saved in the file
        else if (found !== undefined && keepsSavedValues(found.json, sourceOf))
          remarks.add(`the values of $${name} from ${sourceOf(found.json['datasource']).name}`)
        for (const remark of formatRemarks(bracketedFormat ?? bracedFormat ?? '')) remarks.add(remark)

        // The variable's definition may refer to further variables
        const variable = found?.converted
        if (variable) texts.add(`${variable.query} ${variable.pattern} ${variable.allValue}`)
      }
    }
    return [...remarks]
  }
}
