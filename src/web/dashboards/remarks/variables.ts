// Finds references to variables that do not get the values that Grafana would give them. Each gets a remark: a phrase
// that the panel lists after "not shown:".
import { isDateFormat, variableFormats, variableReference } from '../../../../protocols/http/dashboards/syntax.ts'
import { recordOf, recordsOf, textOf, type Json } from '../json.ts'
import type { SourceClassifier } from '../sources.ts'
import { keepsSavedValues, variableOf } from '../variables.ts'

/** Built-in variables that describe the Grafana installation and its user, and so have no values here. */
const grafanaOnlyVariables = ['__user', '__org', '__namespace', '__theme', '__url', '__timezone']

export type VariableRemarks = (text: string) => readonly string[]

/** @param format what follows the name in a reference, such as `csv` or `date:YYYY`; '' if nothing does. */
function formatRemarks(format: string): readonly string[] {
  return format === '' || isSupportedFormat(format) ? [] : [`the variable format ${format}`]
}

function isSupportedFormat(format: string): boolean {
  const [id, ...parameters] = format.split(':')
  if (!variableFormats.some((supported) => supported === id)) return false
  if (id !== 'date') return true

  const datePattern = parameters.join(':')
  return datePattern === 'seconds' || isDateFormat(datePattern)
}

/** Returns a function that names what is wrong with the variables in a text, and with those on which they depend. */
export function variableRemarksOf(dashboard: Json, classifySource: SourceClassifier): VariableRemarks {
  // By name: the variable's JSON, and its converted form, which is null if the variable is not supported
  const declarations = new Map(
    recordsOf(recordOf(dashboard['templating'])['list']).map((json) => [
      textOf(json['name']),
      { json, converted: variableOf(json, classifySource) },
    ]),
  )

  return (text) => {
    const remarks = new Set<string>()
    // The loop also visits the texts that it adds
    const texts = new Set([text])
    for (const currentText of texts) {
      // A reference is `$name`, `[[name:format]]` or `${name.field:format}`
      const references = currentText.matchAll(variableReference)
      for (const [whole, plainName, bracketedName, bracketedFormat, bracedName, field, bracedFormat] of references) {
        const name = (plainName ?? bracketedName ?? bracedName)!
        const declaration = declarations.get(name)
        const isUnsupported = declaration !== undefined && (declaration.converted === null || field !== undefined)
        if (grafanaOnlyVariables.includes(name) || isUnsupported) remarks.add(`the variable ${whole}`)
        // A variable that queries another data source has only the values that were saved in the file
        else if (declaration !== undefined && keepsSavedValues(declaration.json, classifySource))
          remarks.add(`the values of $${name} from ${classifySource(declaration.json['datasource']).name}`)
        for (const remark of formatRemarks(bracketedFormat ?? bracedFormat ?? '')) remarks.add(remark)

        // The variable's definition may refer to further variables
        const variable = declaration?.converted
        if (variable) texts.add(`${variable.query} ${variable.pattern} ${variable.allValue}`)
      }
    }
    return [...remarks]
  }
}
