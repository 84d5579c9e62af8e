// Writes the values with which a variable begins, as Grafana saves them.
import type { OptionData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { listOf, textOf, type Json } from '../json.ts'
import { cannotEdit, mutable, type Format } from './format.ts'

export function setVariableDefault(format: Format, name: string, chosen: readonly OptionData[]): void {
  const variable = format.variable(name)
  if (variable === null) throw cannotEdit(`it has no variable ${JSON.stringify(name)}`)

  const { type, spec } = variable
  const values = chosen.map(({ value }) => value)
  const [first = { text: '', value: '' }] = chosen
  if (type === 'adhoc') spec['filters'] = values.map(filterOf)
  // A switch in Grafana's new format has only a value
  else if (typeof spec['current'] === 'string') spec['current'] = first.value
  else if (spec['multi'] === true) spec['current'] = { text: chosen.map(({ text }) => text), value: values }
  else spec['current'] = { text: first.text, value: first.value }

  // An empty text would fall back on the query
  if (type === 'textbox') spec['query'] = first.value
  for (const option of listOf(spec['options']).map(mutable))
    if ('selected' in option) option['selected'] = values.includes(textOf(option['value']))
}

/** Grafana's escapes for the separators of a filter in a URL. */
const escapes: Readonly<Record<string, string>> = { __gfp__: '|', __gfc__: ',', __gfh__: '#' }

/** Reads `label|operator|value`. A part may have a readable text after a comma, and `=|` may have several values. */
function filterOf(text: string): Json {
  const decode = (part: string): string => part.split(',')[0]!.replace(/__gf[pch]__/g, (escape) => escapes[escape]!)
  const [key, operator = '=', ...values] = text.split('|').map(decode)
  return { key, operator, value: values[0] ?? '', ...(operator.endsWith('|') && { values }) }
}
