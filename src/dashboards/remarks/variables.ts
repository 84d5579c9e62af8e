// Variables and formats that do not get the values that Grafana would give them.
import { isDateFormat, variableFormats, variableReference } from '../../../protocols/http/dashboard-syntax.ts'
import { recordOf, recordsOf, textOf, type Json } from '../json.ts'
import type { SourceOf } from '../sources.ts'
import { keepsSavedValues, variableOf } from '../variables.ts'

/** These describe the installation of Grafana and its user. */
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
  const declared = new Map(
    recordsOf(recordOf(dashboard['templating'])['list']).map((one) => [
      textOf(one['name']),
      { one, read: variableOf(one, sourceOf) },
    ]),
  )
  return (text) => {
    const remarks = new Set<string>()
    // The loop also visits the texts that it adds
    const texts = new Set([text])
    for (const next of texts) {
      for (const [whole, a, b, format1, c, field, format2] of next.matchAll(variableReference)) {
        const name = (a ?? b ?? c)!
        const found = declared.get(name)
        if (ofGrafana.includes(name) || (found !== undefined && (found.read === null || field !== undefined)))
          remarks.add(`the variable ${whole}`)
        else if (found !== undefined && keepsSavedValues(found.one, sourceOf))
          remarks.add(`the values of $${name} from ${sourceOf(found.one['datasource']).name}`)
        for (const remark of formatRemarks(format1 ?? format2 ?? '')) remarks.add(remark)
        if (found?.read) texts.add(`${found.read.query} ${found.read.pattern} ${found.read.allValue}`)
      }
    }
    return [...remarks]
  }
}
