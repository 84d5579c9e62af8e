// PromQL for the editor. The published grammar is older than the server's. So the parser gets a text of the same
// length, in which newer syntax is replaced by older syntax.
import type { CompletionResult, CompletionSource } from '@codemirror/autocomplete'
import { forceParsing, Language, LRLanguage } from '@codemirror/language'
import { linter, type LintSource } from '@codemirror/lint'
import type { Extension } from '@codemirror/state'
import { Parser, type Input, type PartialParse, type TreeFragment } from '@lezer/common'
import { styleTags, tags } from '@lezer/highlight'
import type { PromQLExtension } from '@prometheus-io/codemirror-promql'
import { Atan2, parser } from '@prometheus-io/lezer-promql'
import { isOn } from '../browser/settings.ts'

/** Finds strings, comments, numbers and names. */
const tokens =
  /"(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])*'?|`[^`]*`?|#.*|0[xX][\da-fA-F_]+|\d[\d_]*\.(?![\d.])|\d\w*|pi\s*\(\s*\)|[\p{L}_][\p{L}\d_.:]*/gu

/**
 * Finds strings and comments, and outside of them the variables of dashboards with the text that is joined to them, as
 * in `${days}d`.
 */
const variables = /"(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])*'?|`[^`]*`?|#.*|((?:\$\{[^}]*\}\w*|\$\w+|\[\[\w+\]\]\w*)+)/g

/**
 * Replaces each variable by a duration, a number or a name of its length. `isGuess`: a variable was replaced by a name,
 * but may stand for any syntax, so errors in the result mean nothing.
 */
function withoutVariables(query: string): Readonly<{ text: string; isGuess: boolean }> {
  let isGuess = false
  const text = query.replace(variables, (token, variable: string | undefined, at: number) => {
    if (variable === undefined) return token
    // In a range or after `offset`: a duration such as `111s`
    if (/(\[[^[\]"]*|\boffset[\s-]+)$/i.test(query.slice(0, at))) return 's'.padStart(token.length, '1')
    // A built-in variable such as `$__range_s`: a number
    if (/^\$\{?__/.test(token)) return '1'.repeat(token.length)
    isGuess = true
    return 'z'.repeat(token.length)
  })
  return { text, isGuess }
}

/**
 * Rewrites a query for the older grammar. All characters keep their positions, so that positions in the tree are valid
 * in the original text.
 */
export function inOlderWords(text: string): string {
  return withoutVariables(text).text.replace(tokens, (token) => {
    if (/^["'`#]/.test(token)) return token
    // Numbers such as `0x1_F` and `1.` get a zero in place of the underscore or the trailing dot
    if (/^0x/i.test(token)) return `0x${token.slice(2).replaceAll('_', '0')}`
    if (/^\d/.test(token)) return token.replace('.', '0')
    // The older grammar treats the result of pi() as a vector, and refuses it where a number is needed
    if (/^pi\s*\(/.test(token)) return '3.14'.padEnd(token.length)
    if (/^(step|range|min_of|max_of)$/i.test(token)) return token.toLowerCase()
    // Dots and non-ASCII letters in names become z. No keyword or function has a z, so the result is always a name
    return token.replace(/[^\w:]/g, 'z')
  })
}

/** Lezer's hook that decides whether a name is a keyword, and returns its token. */
type Specializer = (name: string, stack: Readonly<{ canShift(term: number): boolean }>) => number
const bitwise = new Set(['bitand', 'bitor', 'bitxor'])
const { specializerSpecs } = parser as unknown as Readonly<{
  specializerSpecs: readonly Readonly<{ external?: Specializer; extend?: boolean }>[]
}>
/** The grammar's specializer for words that are keywords only in some positions. */
const contextual = specializerSpecs.find(({ extend }) => extend)!.external!

/** Parses the bitwise operators like `atan2`, a binary operator that the grammar knows. */
const withBitwise: Specializer = (name, stack) =>
  bitwise.has(name.toLowerCase()) && stack.canShift(Atan2) ? Atan2 : contextual(name, stack)

const older = LRLanguage.define({
  parser: parser.configure({
    specializers: [{ from: contextual, to: withBitwise }],
    props: [
      styleTags({
        'FirstOverTime HistogramQuantiles HistogramStdDev HistogramStdVar Info MadOverTime StartTimestamp TsOfFirstOverTime TsOfLastOverTime TsOfMaxOverTime TsOfMinOverTime':
          tags.function(tags.variableName),
        CountValues: tags.operatorKeyword,
        'Fill FillLeft FillRight': tags.modifier,
        'TrimUpper TrimLower': tags.operator,
      }),
    ],
  }),
  languageData: { closeBrackets: { brackets: ['(', '[', '{', "'", '"', '`'] }, commentTokens: { line: '#' } },
})

class PromqlParser extends Parser {
  /** Always parses the whole text: queries are short, and a quote changes the meaning of everything behind it. */
  override createParse(
    input: Input,
    _: readonly TreeFragment[],
    ranges: readonly Readonly<{ from: number; to: number }>[],
  ): PartialParse {
    return older.parser.startParse(inOlderWords(input.read(0, input.length)), [], ranges)
  }
}

export const promqlLanguage = new Language(older.data, new PromqlParser(), [], 'promql')

/**
 * Adjusts the published completion: escapes line breaks in inserted text, offers the bitwise operators wherever `atan2`
 * fits, and allows dots and all letters in names.
 */
export function newerCompletion(found: CompletionResult): CompletionResult {
  const options = found.options.map((option) =>
    typeof option.apply === 'string'
      ? { ...option, apply: option.apply.replaceAll('\n', '\\n').replaceAll('\r', '\\r') }
      : option,
  )
  if (options.some(({ label }) => label === 'atan2')) for (const label of bitwise) options.push({ label })
  return { ...found, options, ...(found.validFor !== undefined && { validFor: /^[\p{L}\d_:.]+$/u }) }
}

/** The errors of a query. The published checks have wrong names for two functions, which are corrected here. */
export function mistakesOf(promql: PromQLExtension): LintSource {
  // The package has the types of CodeMirror's CommonJS build, which are the same under other names
  const found = promql.getLinter().promQL() as unknown as LintSource
  return async (view) => {
    if (withoutVariables(view.state.doc.toString()).isGuess) return []
    // A busy browser may have parsed only the beginning, in which the checks would find errors
    if (!forceParsing(view, view.state.doc.length, 1_000)) return []
    return (await found(view)).map((one) => ({
      ...one,
      message: one.message.replace(/"(?:Cosh|Sinh)"/, (name) => name.toLowerCase()),
    }))
  }
}

/** Colours, completion and error marks. The last two can be switched off. */
export function promqlSupport(promql: PromQLExtension): Extension {
  const complete = promql.getComplete() as unknown as Readonly<{ promQL: CompletionSource }>
  const mistakes = mistakesOf(promql)
  const autocomplete: CompletionSource = async (context) => {
    if (!isOn('completion')) return null
    // The query may be complete here, and a list of operators would cover its result
    if (!context.explicit && context.matchBefore(/[)\]}]/) !== null) return null

    const found = await complete.promQL(context)
    return found && newerCompletion(found)
  }
  return [
    promqlLanguage,
    promqlLanguage.data.of({ autocomplete }),
    linter((view) => (isOn('linter') ? mistakes(view) : [])),
  ]
}
