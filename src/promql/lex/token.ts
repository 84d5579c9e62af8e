// The tokens of PromQL, and how error messages name them.

import { quote } from '../../core/model/labels.ts'

/**
 * The kind of a keyword or a sign is its own text, such as `sum`, `by` or `+`. An `error` token ends the stream, and
 * its text is the message. A `metric identifier` is a name that contains a colon.
 */
export type TokenKind =
  | 'identifier'
  | 'metric identifier'
  | 'number'
  | 'duration'
  | 'string'
  | 'end'
  | 'error'
  | Keyword
  | '(' | ')' | '{' | '}' | '[' | ']' | ',' | ':' | '=' | '=~' | '!~' | '@'
  | '+' | '-' | '*' | '/' | '%' | '^' | '==' | '!=' | '<' | '>' | '<=' | '>=' | '</' | '>/' // prettier-ignore

export type Token = Readonly<{ kind: TokenKind; from: number; to: number; text: string }>

const operatorWords = ['and', 'or', 'unless', 'atan2', 'bitand', 'bitor', 'bitxor'] as const
export const aggregateWords = [
  'sum',
  'avg',
  'count',
  'min',
  'max',
  'group',
  'stddev',
  'stdvar',
  'topk',
  'bottomk',
  'count_values',
  'quantile',
  'limitk',
  'limit_ratio',
] as const
export const modifierWords = [
  'offset',
  'smoothed',
  'anchored',
  'by',
  'without',
  'on',
  'ignoring',
  'group_left',
  'group_right',
  'fill',
  'fill_left',
  'fill_right',
  'bool',
] as const
/** Prometheus' term for the words that are evaluated before the query runs: in `@ start()`, or in a duration. */
const preprocessorWords = ['start', 'end', 'step', 'range', 'max_of', 'min_of'] as const
export type Keyword =
  | (typeof operatorWords)[number]
  | (typeof aggregateWords)[number]
  | (typeof modifierWords)[number]
  | `${(typeof preprocessorWords)[number]}()`

/**
 * Keywords in lower case. They are recognized in upper case too.
 * The kinds of `preprocessorWords` end in `()`, because the kind `end` already means the end of the text.
 */
export const keywords: ReadonlyMap<string, Keyword> = new Map<string, Keyword>([
  ...[...operatorWords, ...aggregateWords, ...modifierWords].map((word) => [word, word] as const),
  ...preprocessorWords.map((word) => [word, `${word}()`] as const),
])

const punctuation: ReadonlySet<string> = new Set('(){}[],:=')
const operators: ReadonlySet<string> = new Set([
  ...operatorWords,
  '+',
  '-',
  '*',
  '/',
  '%',
  '^',
  '==',
  '!=',
  '<',
  '>',
  '<=',
  '>=',
  '</',
  '>/',
  '=~',
  '!~',
  '@',
])
const aggregates: ReadonlySet<string> = new Set(aggregateWords)
const modifiers: ReadonlySet<string> = new Set(modifierWords)
const preprocessors: ReadonlySet<string> = new Set(preprocessorWords.map((word) => `${word}()`))

export function isAggregate(kind: TokenKind): boolean {
  return aggregates.has(kind)
}

/** Keywords that can never be the name of a metric. */
const neverMetrics: ReadonlySet<string> = new Set(['bool', 'on', 'ignoring', 'group_left', 'group_right', 'atan2'])
export function canBeMetricName(kind: TokenKind): boolean {
  return kind === 'identifier' || kind === 'metric identifier' || (isKeyword(kind) && !neverMetrics.has(kind))
}

/** Whether a keyword can be a label name in `by (…)` and similar lists. All but `without` can. */
export function canBeLabelName(kind: TokenKind): boolean {
  return kind === 'identifier' || kind === 'metric identifier' || (isKeyword(kind) && kind !== 'without')
}

function isKeyword(kind: TokenKind): kind is Keyword {
  return (
    aggregates.has(kind) ||
    modifiers.has(kind) ||
    preprocessors.has(kind) ||
    (operatorWords as readonly string[]).includes(kind)
  )
}

/**
 * The name of a token in error messages: `identifier "foo"`, `<op:+>`, `"("`, `end of input`.
 * @see prometheus/promql/parser/lex.go Item.desc
 */
export function describeToken({ kind, text }: Token): string {
  if (kind === 'end') return 'end of input'
  if (punctuation.has(kind) || preprocessors.has(kind)) return abridged(text)
  if (modifiers.has(kind)) return `<${text}>`
  if (operators.has(kind)) return `<op:${text}>`
  if (aggregates.has(kind)) return `<aggr:${text}>`
  if (kind === 'identifier' || kind === 'metric identifier') return `${kind} ${quote(text)}`
  return `${kind} ${abridged(text)}`
}

const shownLengthMax = 10

/** Quotes a text, and cuts it if it is long. Like Prometheus, this measures bytes, but cuts by characters. */
function abridged(text: string): string {
  const byteLength = new TextEncoder().encode(text).length
  if (byteLength <= shownLengthMax) return quote(text)
  const beginning = Array.from(text).slice(0, shownLengthMax).join('')
  return `${quote(beginning)}...`
}
