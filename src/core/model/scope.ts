// A scope restricts a request to the series, alerts and targets whose labels pass all of its matchers. It applies to
// both reading and writing.
import { escapeRegex } from '../base/escapes.ts'
import { labelValue, metricNameLabel, quote, withLabel, type Labels } from './labels.ts'
import { selectorsOrAll, type Matcher } from './matcher.ts'
import { compileMatchers, type CompiledMatcher } from './matching.ts'

function printMatcher({ name, kind, value }: Matcher): string {
  const printedName = /^\w+$/.test(name) ? name : quote(name)
  return `${printedName}${kind}${quote(value)}`
}

export class Scope {
  readonly matchers: readonly Matcher[]
  /** The matchers as PromQL. Scopes with the same text are equal. */
  readonly text: string
  readonly #compiled: readonly CompiledMatcher[]

  /** Throws BAD_REQUEST if a pattern is invalid. */
  constructor(matchers: readonly Matcher[]) {
    this.matchers = matchers
    this.text = `{${matchers.map(printMatcher).join(', ')}}`
    this.#compiled = compileMatchers(matchers)
  }

  includes(labels: Labels): boolean {
    return this.#compiled.every((matcher) => matcher.matches(labelValue(labels, matcher.name)))
  }

  /**
   * The labels under which written data is stored: each missing label for which the scope has an `=` matcher is added.
   * Null if the result is outside the scope.
   */
  assign(labels: Labels): Labels | null {
    let assigned = labels
    for (const { name, kind, value } of this.matchers) {
      if (kind === '=' && value !== '' && labelValue(assigned, name) === '') assigned = withLabel(assigned, name, value)
    }
    return this.includes(assigned) ? assigned : null
  }

  /** The reason for refusing labels that `assign` rejects. */
  get refusal(): string {
    return `this request may only write ${this.text}`
  }
}

/** Adds the matchers of a scope to a selector. An empty selector stands for all series. */
export function narrowedSelector(selector: readonly Matcher[], scope: readonly Matcher[]): readonly Matcher[] {
  // A selector needs a matcher that does not match the empty text, and a scope such as {env!="test"} has none
  const isValidSelector = selector.length > 0 || compileMatchers(scope).some(({ isEmptyMatch }) => !isEmptyMatch)
  if (isValidSelector) return [...selector, ...scope]
  return [{ name: metricNameLabel, kind: '=~', value: '.+' }, ...scope]
}

/** Like `narrowedSelector`, for each of several alternative selectors. An empty list stands for all series. */
export function narrowedSelectors(
  selectors: readonly (readonly Matcher[])[],
  scope: readonly Matcher[],
): (readonly Matcher[])[] {
  return selectorsOrAll(selectors).map((selector) => narrowedSelector(selector, scope))
}

/** The matcher for exactly these values of a label. At least one is needed. */
export function matcherOfValues(name: string, values: readonly string[]): Matcher {
  if (values.length === 1) return { name, kind: '=', value: values[0]! }
  return { name, kind: '=~', value: values.map(escapeRegex).join('|') }
}

/**
 * The tenants that the matchers of a scope name: the inverse of `matcherOfValues`. Empty if they do not restrict the
 * label.
 */
export function tenantsOf(matchers: readonly Matcher[], label: string): readonly string[] {
  const labelMatchers = matchers.filter(({ name }) => name === label)
  // A further matcher may choose one of the tenants that the first allows
  const chosen = labelMatchers.find(
    (matcher) => matcher.kind === '=' && new Scope(labelMatchers).includes([label, matcher.value]),
  )
  const { kind, value = '' } = chosen ?? labelMatchers[0] ?? {}
  if (kind === '=' && value !== '') return [value]
  if (kind !== '=~') return []

  // Splits the pattern at each `|` that is not escaped, and removes the escapes
  const alternatives = value.match(/(?:\\.|[^\\|])+/gs) ?? []
  return alternatives.map((escaped) => escaped.replace(/\\(.)/gs, '$1'))
}
