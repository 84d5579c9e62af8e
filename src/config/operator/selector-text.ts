// Parses label selectors in the text format of kubectl: `release=main,tier in (a,b),!legacy`. Source: apimachinery
// labels.Parse.
import { PromhiveError } from '../../core/base/errors.ts'
import type { LabelSelector } from './selector.ts'

type Expression = { key: string; operator: string; values?: string[] }

/** A label's key, with an optional prefix: `tier` or `example.org/tier`. */
const labelKey = String.raw`(?:[a-z0-9][-a-z0-9.]*/)?[A-Za-z0-9](?:[-A-Za-z0-9_.]*[A-Za-z0-9])?`
/** `!key` */
const absence = String.raw`!\s*(?<absentKey>${labelKey})`
/** `=value`, `==value` or `!=value` */
const comparison = String.raw`(?<sign>==?|!=)\s*(?<value>[-A-Za-z0-9_.]*)`
/** ` in (…)` or ` notin (…)` */
const membership = String.raw`\s(?<setOperator>in|notin)\s*\((?<valueList>[^()]*)\)`
/** A key alone, or with a comparison or a membership. */
const keyWithCondition = String.raw`(?<key>${labelKey})\s*(?:${comparison}|${membership})?`
/** A comma that is not the last character, or the end of the text. */
const termEnd = String.raw`(?:,(?=.)|$)`
/** One term and the comma after it. It is sticky, so it matches only at its `lastIndex`. */
const term = new RegExp(String.raw`\s*(?:${absence}|${keyWithCondition})\s*${termEnd}`, 'y')

/** Throws CONFIG_INVALID with the part that cannot be read. */
export function parseSelector(text: string): LabelSelector {
  const matchExpressions: Expression[] = []
  const trimmed = text.trim()
  for (let offset = 0; offset < trimmed.length; offset = term.lastIndex) {
    term.lastIndex = offset
    const groups = term.exec(trimmed)?.groups
    if (groups === undefined) {
      const unreadable = trimmed.slice(offset)
      throw new PromhiveError(
        'CONFIG_INVALID',
        `"${unreadable}" is no label selector: write a=b, a!=b, a in (b,c), a notin (b), a or !a, with commas`,
      )
    }
    matchExpressions.push(toExpression(groups))
  }
  return { matchExpressions }
}

/** Converts the named groups of one match of `term`. */
function toExpression(groups: Readonly<Record<string, string | undefined>>): Expression {
  const { absentKey, key, sign, value, setOperator, valueList } = groups
  if (absentKey !== undefined) return { key: absentKey, operator: 'DoesNotExist' }
  if (sign !== undefined) return { key: key!, operator: sign === '!=' ? 'NotIn' : 'In', values: [value ?? ''] }
  if (setOperator === undefined) return { key: key!, operator: 'Exists' }

  const values = valueList!.split(',').map((item) => item.trim())
  return { key: key!, operator: setOperator === 'in' ? 'In' : 'NotIn', values }
}
