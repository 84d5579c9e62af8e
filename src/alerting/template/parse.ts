// Parses the text of a template. Never throws. An invalid text gives one problem, because Go also stops at the first
// one. Source of the language: Go's text/template/parse.
// A body is one named template: the text itself, or a `define` or `block` in it. An action is the text in `{{ }}`. The
// parameter `context` names the construct that is being parsed, for error messages.
import { utf8Length } from '../../core/base/bytes.ts'
import type { Result } from '../../core/base/result.ts'
import { quote } from '../../core/model/labels.ts'
import type {
  Command,
  List,
  NumberConstant,
  Operand,
  Pipe,
  Statement,
  TemplateBody,
  TemplateSource,
  Variable,
} from './ast.ts'
import { isEmptyBody } from './ast.ts'
import type { Token } from './lex.ts'
import { lex } from './lex.ts'
import { readNumber, unquote } from './literals.ts'

export type TemplateProblem = Readonly<{
  /** The message in Go's words, without `template: name:line: `. */
  message: string
  /** UTF-16 offset of the invalid token. */
  offset: number
  /** 1-based. */
  line: number
  /** 1-based, in characters. */
  column: number
}>

const templateLimits = {
  /** Size of a text in UTF-16 units. */
  textMax: 4 << 20,
  /** Nested control structures and parentheses. */
  nestingMax: 500,
} as const

/**
 * @param isFunction whether a function with this name exists.
 * @returns the bodies that the text defines, beginning with the text itself under `source.name`; or a problem and no
 * bodies.
 */
export function parseBodies(
  source: TemplateSource,
  isFunction: (name: string) => boolean,
): { bodies: TemplateBody[]; problems: TemplateProblem[] } {
  if (source.text.length > templateLimits.textMax) {
    const message = `template of ${source.text.length} characters is over the limit of ${templateLimits.textMax}`
    return { bodies: [], problems: [{ message, offset: 0, line: 1, column: 1 }] }
  }
  const parser = new Parser(source, isFunction)
  try {
    return { bodies: parser.parse(), problems: [] }
  } catch (thrown) {
    if (thrown instanceof ParseError) return { bodies: [], problems: [parser.problem(thrown.message)] }
    throw thrown
  }
}

/** Ends the parsing at the first problem. Caught within this file. */
class ParseError extends Error {}

/** An `{{end}}` or `{{else}}`, which ends a list of statements. */
type Ending = Readonly<{ kind: 'end' | 'else'; from: number; text: string }>

/** Operands that cannot take the result of a previous command. */
const nonExecutableKinds: ReadonlySet<Operand['kind']> = new Set(['bool', 'dot', 'nil', 'number', 'string'])
/** A longer token is shortened in messages. */
const shownTokenLength = 10

class Parser {
  readonly #source: TemplateSource
  readonly #isFunction: (name: string) => boolean
  readonly #tokens: Token[]
  readonly #bodies = new Map<string, TemplateBody>()
  #nextIndex = 0
  /** The last token that was looked at. Messages name its line. */
  #furthestIndex = 0
  /** The line on which the current action began; null outside of an action. */
  #actionLine: number | null = null
  #rangeDepth = 0
  #nesting = 0
  /** The variables that are in scope. */
  #variables: string[] = ['$']

  constructor(source: TemplateSource, isFunction: (name: string) => boolean) {
    this.#source = source
    this.#isFunction = isFunction
    this.#tokens = lex(source.text)
  }

  problem(message: string): TemplateProblem {
    const token = this.#tokens[this.#furthestIndex]!
    const lineStart = token.from === 0 ? 0 : this.#source.text.lastIndexOf('\n', token.from - 1) + 1
    return { message, offset: token.from, line: token.line, column: token.from - lineStart + 1 }
  }

  parse(): TemplateBody[] {
    const from = this.#peek().from
    const nodes: Statement[] = []
    while (this.#peek().kind !== 'eof') {
      if (this.#peek().kind === '{{') {
        const actionIndex = this.#nextIndex
        this.#take()
        if (isKeyword(this.#takeNonSpace(), 'define')) {
          this.#parseDefinition()
          continue
        }
        this.#nextIndex = actionIndex
      }
      const node = this.#parseTextOrAction()
      if (isEnding(node)) this.#fail(`unexpected ${node.text}`)
      nodes.push(node)
    }

    this.#addBody(this.#source.name, { kind: 'list', from, nodes })
    const main = this.#bodies.get(this.#source.name)!
    const definitions = [...this.#bodies.values()].filter((body) => body !== main)
    return [main, ...definitions]
  }

  #fail(message: string): never {
    throw new ParseError(message)
  }

  #take(): Token {
    this.#furthestIndex = Math.max(this.#furthestIndex, this.#nextIndex)
    const token = this.#tokens[this.#nextIndex]!
    // The last token, eof or error, can be read repeatedly
    if (this.#nextIndex < this.#tokens.length - 1) this.#nextIndex++
    return token
  }

  #peek(): Token {
    this.#furthestIndex = Math.max(this.#furthestIndex, this.#nextIndex)
    return this.#tokens[this.#nextIndex]!
  }

  #skipSpace(): void {
    while (this.#peek().kind === 'space') this.#take()
  }

  #takeNonSpace(): Token {
    this.#skipSpace()
    return this.#take()
  }

  #peekNonSpace(): Token {
    this.#skipSpace()
    return this.#peek()
  }

  #unexpected(token: Token, context: string): never {
    if (token.kind !== 'error') this.#fail(`unexpected ${describe(token)} in ${context}`)
    // The text of an error token is the lexer's message
    if (this.#actionLine === null || this.#actionLine === token.line) this.#fail(token.text)
    const message = token.text.endsWith(' action') ? token.text : `${token.text} in action`
    this.#fail(`${message} started at ${this.#source.name}:${this.#actionLine}`)
  }

  #expect(kind: Token['kind'], context: string): Token {
    const token = this.#takeNonSpace()
    if (token.kind !== kind) this.#unexpected(token, context)
    return token
  }

  #nest<T>(parse: () => T): T {
    this.#nesting++
    if (this.#nesting > templateLimits.nestingMax) this.#fail(`nested deeper than ${templateLimits.nestingMax}`)
    const result = parse()
    this.#nesting--
    return result
  }

  #addBody(name: string, root: List): void {
    const existing = this.#bodies.get(name)
    if (existing !== undefined && !isEmptyBody(existing.root)) {
      if (!isEmptyBody(root)) this.#fail(`template: multiple definition of template ${quote(name)}`)
      return
    }
    this.#bodies.set(name, { name, source: this.#source, root })
  }

  /** Parses a body with its own variables: `define` and `block`. */
  #parseBody(name: string, context: string): void {
    const outerVariables = this.#variables
    const outerRangeDepth = this.#rangeDepth
    this.#variables = ['$']
    this.#rangeDepth = 0
    const { list, ending } = this.#nest(() => this.#parseList())
    if (ending.kind !== 'end') this.#fail(`unexpected ${ending.text} in ${context}`)
    this.#addBody(name, list)
    this.#variables = outerVariables
    this.#rangeDepth = outerRangeDepth
  }

  #parseDefinition(): void {
    const token = this.#takeNonSpace()
    const name = this.#templateName(token, 'define clause')
    this.#expect('}}', 'define clause')
    this.#parseBody(name, 'define clause')
  }

  #templateName(token: Token, context: string): string {
    if (token.kind !== 'string' && token.kind !== 'rawString') this.#unexpected(token, context)
    return unquote(token.text) ?? this.#fail('invalid syntax')
  }

  /** Parses statements up to `end` or `else`. */
  #parseList(): { list: List; ending: Ending } {
    const from = this.#peekNonSpace().from
    const nodes: Statement[] = []
    while (this.#peekNonSpace().kind !== 'eof') {
      const node = this.#parseTextOrAction()
      if (isEnding(node)) return { list: { kind: 'list', from, nodes }, ending: node }
      nodes.push(node)
    }
    return this.#fail('unexpected EOF')
  }

  #parseTextOrAction(): Statement | Ending {
    const token = this.#takeNonSpace()
    if (token.kind === 'text') return { kind: 'text', from: token.from, text: token.text }
    if (token.kind !== '{{') this.#unexpected(token, 'input')
    this.#actionLine = token.line
    const node = this.#parseAction()
    this.#actionLine = null
    return node
  }

  #parseAction(): Statement | Ending {
    const token = this.#peekNonSpace()
    if (token.kind !== 'keyword' || token.text === 'nil' || token.text === 'define') {
      return { kind: 'action', from: token.from, pipe: this.#parsePipe('command', '}}') }
    }
    this.#take()
    switch (token.text) {
      case 'block': {
        const word = this.#takeNonSpace()
        const name = this.#templateName(word, 'block clause')
        const pipe = this.#parsePipe('block clause', '}}')
        this.#parseBody(name, 'block clause')
        return { kind: 'template', from: word.from, name, pipe }
      }
      case 'break':
      case 'continue': {
        const after = this.#takeNonSpace()
        if (after.kind !== '}}') this.#unexpected(after, `{{${token.text}}}`)
        if (this.#rangeDepth === 0) this.#fail(`{{${token.text}}} outside {{range}}`)
        return { kind: token.text, from: token.from }
      }
      case 'else': {
        const after = this.#peekNonSpace()
        // In `else if` and `else with`, the second keyword belongs to the next control structure
        if (isKeyword(after, 'if') || isKeyword(after, 'with'))
          return { kind: 'else', from: after.from, text: '{{else}}' }
        return { kind: 'else', from: this.#expect('}}', 'else').from, text: '{{else}}' }
      }
      case 'end':
        return { kind: 'end', from: this.#expect('}}', 'end').from, text: '{{end}}' }
      case 'if':
      case 'range':
      case 'with':
        return this.#parseControl(token.text)
      // The only remaining keyword is `template`
      default: {
        const word = this.#takeNonSpace()
        const name = this.#templateName(word, 'template clause')
        if (this.#peekNonSpace().kind !== '}}')
          return { kind: 'template', from: word.from, name, pipe: this.#parsePipe('template clause', '}}') }
        this.#take()
        return { kind: 'template', from: word.from, name, pipe: null }
      }
    }
  }

  #parseControl(kind: 'if' | 'range' | 'with'): Statement {
    return this.#nest(() => {
      // Variables that are declared from here on go out of scope at the `end`
      const outerVariableCount = this.#variables.length
      const pipe = this.#parsePipe(kind, '}}')
      if (kind === 'range') this.#rangeDepth++
      const { list, ending } = this.#parseList()
      if (kind === 'range') this.#rangeDepth--

      let otherwise: List | null = null
      if (ending.kind === 'else') {
        const word = this.#peek()
        // `else if` and `else with` are a nested structure that shares the `end`
        if (kind !== 'range' && isKeyword(word, kind)) {
          this.#take()
          otherwise = { kind: 'list', from: ending.from, nodes: [this.#parseControl(kind)] }
        } else {
          const elsePart = this.#parseList()
          if (elsePart.ending.kind !== 'end') this.#fail(`expected end; found ${elsePart.ending.text}`)
          otherwise = elsePart.list
        }
      }
      this.#variables.length = outerVariableCount
      return { kind, from: pipe.from, pipe, list, otherwise }
    })
  }

  /** Parses declarations such as `$a, $b :=`. If a variable turns out to be an operand, the parser goes back to it. */
  #parseDeclarations(context: string): Pick<Pipe, 'declared' | 'isAssignment'> {
    const declared: Variable[] = []
    while (this.#peekNonSpace().kind === 'variable') {
      const variableIndex = this.#nextIndex
      const variable = this.#take()
      const next = this.#peekNonSpace()
      const declare = (): void => {
        this.#take()
        declared.push({ kind: 'variable', from: variable.from, name: variable.text, fields: [] })
        this.#variables.push(variable.text)
      }

      if (next.kind === '=' || next.kind === ':=') {
        declare()
        return { declared, isAssignment: next.kind === '=' }
      }
      const isComma = next.kind === 'char' && next.text === ','
      if (!isComma) {
        this.#nextIndex = variableIndex
        break
      }

      // Only `range` can declare a second variable
      declare()
      if (context !== 'range' || declared.length > 1) this.#fail(`too many declarations in ${context}`)
      const after = this.#peekNonSpace().kind
      if (after !== 'variable' && after !== '}}' && after !== ')') this.#fail('range can only initialize variables')
    }
    return { declared, isAssignment: false }
  }

  /** @param end the token that closes the pipeline. */
  #parsePipe(context: string, end: '}}' | ')'): Pipe {
    const from = this.#peekNonSpace().from
    const { declared, isAssignment } = this.#parseDeclarations(context)

    const commands: Command[] = []
    for (;;) {
      const token = this.#peekNonSpace()
      if (token.kind === end) {
        this.#take()
        break
      }
      if (!startsOperand(token)) {
        this.#take()
        this.#unexpected(token, context)
      }
      commands.push(this.#parseCommand())
    }

    if (commands.length === 0) this.#fail(`missing value for ${context}`)
    for (let i = 1; i < commands.length; i++) {
      const [first] = commands[i]!.args
      if (nonExecutableKinds.has(first.kind)) this.#fail(`non executable command in pipeline stage ${i + 1}`)
    }
    return { kind: 'pipe', from, declared, isAssignment, commands }
  }

  #parseCommand(): Command {
    const from = this.#peekNonSpace().from
    const args: Operand[] = []
    for (;;) {
      this.#skipSpace()
      const operand = this.#parseOperand()
      if (operand !== null) args.push(operand)
      const token = this.#peek()
      if (token.kind === 'space') {
        this.#take()
        continue
      }
      if (token.kind === '|') this.#take()
      else if (token.kind !== '}}' && token.kind !== ')') this.#unexpected(this.#take(), 'operand')
      break
    }
    const [first, ...rest] = args
    if (first === undefined) this.#fail('empty command')
    return { kind: 'command', from, args: [first, ...rest] }
  }

  /** Parses a term and the fields after it, such as `$a.B.C`. Null if no term follows. */
  #parseOperand(): Operand | null {
    const term = this.#parseTerm()
    if (term === null || this.#peek().kind !== 'field') return term
    const from = this.#peek().from
    const fields: string[] = []
    while (this.#peek().kind === 'field') fields.push(this.#take().text.slice(1))
    switch (term.kind) {
      case 'field':
        return { kind: 'field', from, fields: [...term.fields, ...fields] }
      case 'variable':
        return { kind: 'variable', from, name: term.name, fields: [...term.fields, ...fields] }
      case 'bool':
        return this.#fail(`unexpected . after term "${term.value}"`)
      case 'dot':
        return this.#fail('unexpected . after term "."')
      case 'nil':
        return this.#fail('unexpected . after term "nil"')
      case 'number':
        return this.#fail(`unexpected . after term ${quote(term.text)}`)
      case 'string':
        return this.#fail(`unexpected . after term ${quote(term.quoted)}`)
      default:
        return { kind: 'chain', from, operand: term, fields }
    }
  }

  #parseTerm(): Operand | null {
    const token = this.#peekNonSpace()
    const from = token.from
    switch (token.kind) {
      case 'identifier':
        this.#take()
        if (!this.#isFunction(token.text)) this.#fail(`function ${quote(token.text)} not defined`)
        return { kind: 'identifier', from, name: token.text }
      case 'dot':
        this.#take()
        return { kind: 'dot', from }
      case 'keyword':
        if (token.text !== 'nil') return null
        this.#take()
        return { kind: 'nil', from }
      case 'variable':
        this.#take()
        if (!this.#variables.includes(token.text)) this.#fail(`undefined variable ${quote(token.text)}`)
        return { kind: 'variable', from, name: token.text, fields: [] }
      case 'field':
        this.#take()
        return { kind: 'field', from, fields: [token.text.slice(1)] }
      case 'bool':
        this.#take()
        return { kind: 'bool', from, value: token.text === 'true' }
      case 'charConstant':
      case 'complex':
      case 'number': {
        this.#take()
        const { value, problem }: Result<NumberConstant> = readNumber(token.text, from, token.kind)
        return problem === null ? value : this.#fail(problem)
      }
      case '(':
        this.#take()
        return this.#nest(() => this.#parsePipe('parenthesized pipeline', ')'))
      case 'string':
      case 'rawString':
        this.#take()
        return { kind: 'string', from, quoted: token.text, value: unquote(token.text) ?? this.#fail('invalid syntax') }
      default:
        return null
    }
  }
}

function isEnding(node: Statement | Ending): node is Ending {
  return node.kind === 'end' || node.kind === 'else'
}

const isKeyword = (token: Token, word: string): boolean => token.kind === 'keyword' && token.text === word

function startsOperand(token: Token): boolean {
  switch (token.kind) {
    case 'bool':
    case 'charConstant':
    case 'complex':
    case 'dot':
    case 'field':
    case 'identifier':
    case 'number':
    case 'rawString':
    case 'string':
    case 'variable':
    case '(':
      return true
    default:
      return isKeyword(token, 'nil')
  }
}

/** A token as in Go's messages. */
function describe(token: Token): string {
  if (token.kind === 'eof') return 'EOF'
  if (token.kind === 'keyword' || token.kind === 'dot') return `<${token.text}>`
  if (utf8Length(token.text) <= shownTokenLength) return quote(token.text)
  return `${quote(Array.from(token.text).slice(0, shownTokenLength).join(''))}...`
}
