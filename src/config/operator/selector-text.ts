// Parses label selectors in the text format of kubectl: `release=main,tier in (a,b),!legacy`. Source: apimachinery
// labels.Parse.
import { PromhiveError } from '../../core/base/errors.ts'
import type { LabelSelector } from './selector.ts'

const key = String.raw`(?:[a-z0-9][-a-z0-9.]*/)?[A-Za-z0-9](?:[-A-Za-z0-9_.]*[A-Za-z0-9])?`
const value = String.raw`[-A-Za-z0-9_.]*`
/** One term and the comma after it: `!key`, `key`, `key=value` (also `==` and `!=`), or `key in (…)` (also `notin`). */
const term = new RegExp(
  String.raw`\s*(?:!\s*(?<absent>${key})|(?<key>${key})\s*(?:(?<sign>==?|!=)\s*(?<value>${value})|\s(?<set>in|notin)\s*\((?<values>[^()]*)\))?)\s*(?:,(?=.)|$)`,
  'y',
)

/** Throws CONFIG_INVALID with the part that cannot be read. */
export function parseSelector(text: string): LabelSelector {
  const matchExpressions: { key: string; operator: string; values?: string[] }[] = []
  const rest = text.trim()
  for (let at = 0; at < rest.length; at = term.lastIndex) {
    term.lastIndex = at
    const found = term.exec(rest)?.groups
    if (found === undefined) {
      throw new PromhiveError(
        'CONFIG_INVALID',
        `"${rest.slice(at)}" is no label selector: write a=b, a!=b, a in (b,c), a notin (b), a or !a, with commas`,
      )
    }
    if (found['absent'] !== undefined) matchExpressions.push({ key: found['absent'], operator: 'DoesNotExist' })
    else if (found['sign'] !== undefined) {
      matchExpressions.push({
        key: found['key']!,
        operator: found['sign'] === '!=' ? 'NotIn' : 'In',
        values: [found['value'] ?? ''],
      })
    } else if (found['set'] !== undefined) {
      const values = found['values']!.split(',').map((one) => one.trim())
      matchExpressions.push({ key: found['key']!, operator: found['set'] === 'in' ? 'In' : 'NotIn', values })
    } else matchExpressions.push({ key: found['key']!, operator: 'Exists' })
  }
  return { matchExpressions }
}
