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

/** A string in double quotes, single quotes or backticks, whose closing quote may be missing; or a comment. */
const stringOrComment = /"(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])*'?|`[^`]*`?|#.*/.source
/** A hexadecimal number, a number that ends with a dot, or any other number or duration. */
const number = /0[xX][\da-fA-F_]+|\d[\d_]*\.(?![\d.])|\d\w*/.source
const piCall = /pi\s*\(\s*\)/.source
const identifier = /[\p{L}_][\p{L}\d_.:]*/u.source
const tokens = new RegExp([stringOrComment, number, piCall, identifier].join('|'), 'gu')

/** A dashboard's variable as `${name}`, `$name` or `[[name]]`, with the text that is joined to it, as in `${days}d`. */
const joinedVariables = /(?:\$\{[^}]*\}\w*|\$\w+|\[\[\w+\]\]\w*)+/.source
/** Captures variables. Also matches strings and comments, so that variables in them are skipped. */
const variables = new RegExp(`${stringOrComment}|(${joinedVariables})`, 'g')

/**
 * Replaces each variable by a duration, a number or a name of its length. `isGuess`: a variable was replaced by a name,
 * but may stand for any syntax, so errors in the result mean nothing.
 */
function withoutVariables(query: string): Readonly<{ text: string; isGuess: boolean }> {
  let isGuess = false
  const text = query.replace(variables, (token, variable: string | undefined, offset: number) => {
    if (variable === undefined) return token

    // In a range or after `offset`: a duration such as `111s`
    const isDuration = /(\[[^[\]"]*|\boffset[\s-]+)$/i.test(query.slice(0, offset))
    if (isDuration) return 's'.padStart(token.length, '1')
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
    // The older grammar knows these words only in lower case
    if (/^(step|range|min_of|max_of)$/i.test(token)) return token.toLowerCase()
    // Dots and non-ASCII letters in names become z. No keyword or function has a z, so the result is always a name
    return token.replace(/[^\w:]/g, 'z')
  })
}

/** Lezer's hook that decides whether a name is a keyword, and returns its token. */
type Specializer = (name: string, stack: Readonly<{ canShift(term: number): boolean }>) => number
const bitwiseOperators = new Set(['bitand', 'bitor', 'bitxor'])
const { specializerSpecs } = parser as unknown as Readonly<{
  specializerSpecs: readonly Readonly<{ external?: Specializer; extend?: boolean }>[]
}>
/** The grammar's specializer for words that are keywords only in some positions. */
const contextualKeywords = specializerSpecs.find(({ extend }) => extend)!.external!

/** Parses the bitwise operators like `atan2`, a binary operator that the grammar knows. */
const withBitwise: Specializer = (name, stack) =>
  bitwiseOperators.has(name.toLowerCase()) && stack.canShift(Atan2) ? Atan2 : contextualKeywords(name, stack)

const olderLanguage = LRLanguage.define({
  parser: parser.configure({
    specializers: [{ from: contextualKeywords, to: withBitwise }],
    // Colours for the functions and operators that the published grammar leaves plain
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
    const text = inOlderWords(input.read(0, input.length))
    const reusedFragments: TreeFragment[] = []
    return olderLanguage.parser.startParse(text, reusedFragments, ranges)
  }
}

const noExtensions: Extension[] = []
export const promqlLanguage = new Language(olderLanguage.data, new PromqlParser(), noExtensions, 'promql')

/**
 * Adjusts the published completion: escapes line breaks in inserted text, offers the bitwise operators wherever `atan2`
 * fits, and allows dots and all letters in names.
 */
export function newerCompletion(result: CompletionResult): CompletionResult {
  const options = result.options.map((option) =>
    typeof option.apply === 'string'
      ? { ...option, apply: option.apply.replaceAll('\n', '\\n').replaceAll('\r', '\\r') }
      : option,
  )
  if (options.some(({ label }) => label === 'atan2')) for (const label of bitwiseOperators) options.push({ label })
  return { ...result, options, ...(result.validFor !== undefined && { validFor: /^[\p{L}\d_:.]+$/u }) }
}

const parseTimeoutMs = 1_000

/** The errors of a query. The published checks have wrong names for two functions, which are corrected here. */
export function mistakesOf(promql: PromQLExtension): LintSource {
  // The package has the types of CodeMirror's CommonJS build, which are the same under other names
  const lint = promql.getLinter().promQL() as unknown as LintSource
  return async (view) => {
    if (withoutVariables(view.state.doc.toString()).isGuess) return []
    // A busy browser may have parsed only the beginning, in which the checks would find errors
    const isParsed = forceParsing(view, view.state.doc.length, parseTimeoutMs)
    if (!isParsed) return []

    const diagnostics = await lint(view)
    return diagnostics.map((diagnostic) => ({
      ...diagnostic,
      message: diagnostic.message.replace(/"(?:Cosh|Sinh)"/, (name) => name.toLowerCase()),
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

    const result = await complete.promQL(context)
    return result && newerCompletion(result)
  }
  return [
    promqlLanguage,
    promqlLanguage.data.of({ autocomplete }),
    linter((view) => (isOn('linter') ? mistakes(view) : [])),
  ]
}
