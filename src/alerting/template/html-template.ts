// Makes a template safe for HTML. Each action gets the escapers for its position in the document. In the static text,
// comments are removed, and a `<` that begins no tag is escaped. A body (named template) that is called at different
// kinds of positions is copied for each of them.
// Source of the rules: Go's html/template/escape.go.
//
// A context is the kind of position in the document, such as text, a URL or a script (html-context.ts). An action is a
// `{{ }}` that prints a value. The derived name of a body is the name of its copy for one context.
import { quote } from '../../core/model/labels.ts'
import type { Command, List, Pipe, Statement, TemplateBody } from './ast.ts'
import { lineOf, locate, printNode } from './ast.ts'
import type { Template } from './expand.ts'
import type { HtmlContext, HtmlState } from './html-context.ts'
import {
  contextAfter,
  contextKey,
  describeContext,
  errorContext,
  isComment,
  isScriptLiteral,
  nudge,
  sameContext,
  tagStart,
  textContext,
} from './html-context.ts'
import type { EscaperName } from './html-escapers.ts'
import { escapers } from './html-escapers.ts'
import { FunctionError } from './value.ts'

/**
 * @param byName whether functions call bodies by name, so that all bodies must be escaped, and not only those that the
 * main body calls.
 * @returns the template to expand, or the reason why its main body cannot be escaped:
 * `html/template:name:line:column: …`.
 */
export function escapeTemplate<E>(
  template: Template<E>,
  { byName = true } = {},
): { kind: 'ok'; template: Template<E> } | { kind: 'failed'; message: string } {
  const escaper = new TemplateEscaper(template.bodies)
  const mainProblem = escaper.escapeRoot(template.name)
  if (mainProblem !== null) return { kind: 'failed', message: mainProblem }

  // Bodies that functions call by name start a new document
  for (const name of byName ? template.bodies.keys() : []) {
    if (name === template.name) continue
    const problem = escaper.escapeRoot(name)
    if (problem !== null) escaper.refuse(name, problem)
  }
  return { kind: 'ok', template: { ...template, bodies: escaper.bodies(), filters: escaper.filters } }
}

/** The results of the escaping so far. An attempt works on a copy, which is dropped if it fails. */
type Scope = {
  /** The context after each body, by its derived name. While a body is being escaped, this is an assumption. */
  readonly outputs: Map<string, HtmlContext>
  /** The escaped bodies, by derived name. */
  readonly bodies: Map<string, TemplateBody>
  /** The derived names that were called, which shows whether a body calls itself. */
  readonly called: Set<string>
}
/** `leaving` has the contexts at the `break` and `continue` statements of the current `range`. */
type RangeScope = { readonly leaving: HtmlContext[] }
type Escaped<T> = Readonly<{ context: HtmlContext; node: T }>

/** The outcome of escaping a body, with the context at its end. */
type Attempt = Readonly<{ ok: boolean; context: HtmlContext }>
type ActionStatement = Extract<Statement, { kind: 'action' }>
type BranchStatement = Extract<Statement, { kind: 'if' | 'with' | 'range' }>

/** The context after `break` or `continue`, which execution never reaches. */
const unreachable: HtmlContext = { ...textContext, state: 'dead' }
const predefinedEscapers: ReadonlySet<string> = new Set(['html', 'urlquery'])
/** For each escaper, the predefined function (`html` or `urlquery`) that has the same effect. */
const equivalentPredefined: Partial<Record<EscaperName, EscaperName>> = {
  attrEscaper: 'html',
  htmlEscaper: 'html',
  rcdataEscaper: 'html',
  urlEscaper: 'urlquery',
  urlNormalizer: 'urlquery',
}
/** For each escaper, those that have no effect directly after it. */
const redundantAfter: Partial<Record<EscaperName, readonly EscaperName[]>> = {
  commentEscaper: ['attrEscaper', 'htmlEscaper'],
  cssEscaper: ['attrEscaper'],
  jsRegexpEscaper: ['attrEscaper'],
  jsStrEscaper: ['attrEscaper'],
  jsTmplLitEscaper: ['attrEscaper'],
  urlEscaper: ['urlNormalizer'],
}

const urlStates: ReadonlySet<HtmlState> = new Set([
  'url',
  'cssDoubleQuoted',
  'cssSingleQuoted',
  'cssDoubleQuotedUrl',
  'cssSingleQuotedUrl',
  'cssUrl',
])
/** The escaper for an action in each state, except in URLs. */
const escaperByState: Partial<Record<HtmlState, EscaperName>> = {
  metaContentUrl: 'urlFilter',
  js: 'jsValEscaper',
  jsDoubleQuoted: 'jsStrEscaper',
  jsSingleQuoted: 'jsStrEscaper',
  jsTemplate: 'jsTmplLitEscaper',
  jsRegexp: 'jsRegexpEscaper',
  css: 'cssValueFilter',
  text: 'htmlEscaper',
  rcdata: 'rcdataEscaper',
  attrName: 'htmlNameFilter',
  tag: 'htmlNameFilter',
  srcset: 'srcsetEscaper',
}

/** The start of a comment has two characters, such as `//`, except in these states. */
const longCommentStarts: Partial<Record<HtmlState, string>> = {
  htmlComment: '<!--',
  jsHtmlOpenComment: '<!--',
  jsHtmlCloseComment: '-->',
}

class TemplateEscaper {
  /** The escapers that the execution applies to the value of each action. */
  readonly filters = new Map<Statement, readonly ((value: unknown) => unknown)[]>()
  readonly #originals: ReadonlyMap<string, TemplateBody>
  #scope: Scope = { outputs: new Map(), bodies: new Map(), called: new Set() }
  /** The innermost `range` around the current statement; null if there is none. */
  #range: RangeScope | null = null
  /** The body that is being escaped, for error messages. */
  #body!: TemplateBody

  constructor(originals: ReadonlyMap<string, TemplateBody>) {
    this.#originals = originals
  }

  bodies(): ReadonlyMap<string, TemplateBody> {
    return this.#scope.bodies
  }

  /** Escapes a body as a document of its own. Returns null, or the reason why this is impossible. */
  escapeRoot(name: string): string | null {
    const before = this.#scope
    this.#scope = copyScope(before)
    const { context } = this.#escapeCall(textContext, name)
    if (context.state === 'text') return null

    this.#scope = before
    if (context.state === 'error') return context.error
    return `html/template:${name}: ends in a non-text context: ${describeContext(context)}`
  }

  /** Replaces a body by one that fails with this reason when it is called. */
  refuse(name: string, reason: string): void {
    const original = this.#originals.get(name)!
    // The new body is `{{ true }}`, with an escaper that throws
    const pipe: Pipe = {
      kind: 'pipe',
      from: 0,
      declared: [],
      isAssignment: false,
      commands: [{ kind: 'command', from: 0, args: [{ kind: 'bool', from: 0, value: true }] }],
    }
    const statement: Statement = { kind: 'action', from: 0, pipe }
    this.filters.set(statement, [
      () => {
        throw new FunctionError(reason)
      },
    ])
    this.#scope.bodies.set(name, { ...original, root: { kind: 'list', from: 0, nodes: [statement] } })
  }

  /** An error at the position of a statement. Without a statement, the message has only the body's name. */
  #errorAt(node: Statement | null, message: string): HtmlContext {
    const where = node === null ? this.#body.name : locate(this.#body.source, node.from)
    return completeError(`html/template:${where}: ${message}`)
  }

  /** Adds the line of the statement to an error without a position. */
  #withPosition(context: HtmlContext, node: Statement): HtmlContext {
    if (context.state !== 'error' || context.isErrorComplete) return context
    return completeError(
      `html/template:${this.#body.source.name}:${lineOf(this.#body.source.text, node.from)}: ${context.error}`,
    )
  }

  #escapeList(start: HtmlContext, list: List): Escaped<List> {
    let context = start
    const nodes: Statement[] = []
    for (const statement of list.nodes) {
      const escaped = this.#escapeStatement(context, statement)
      context = escaped.context
      nodes.push(escaped.node)
      if (context.state === 'dead' || context.state === 'error') break
    }
    return { context, node: { ...list, nodes } }
  }

  #escapeStatement(context: HtmlContext, statement: Statement): Escaped<Statement> {
    if (context.state === 'error') return { context, node: statement }
    switch (statement.kind) {
      case 'text':
        return this.#escapeText(context, statement)
      case 'action':
        return this.#escapeAction(context, statement)
      case 'break':
      case 'continue':
        this.#range?.leaving.push(context)
        return { context: unreachable, node: statement }
      case 'template': {
        const { context: after, name } = this.#escapeCall(context, statement.name, statement)
        return { context: after, node: { ...statement, name } }
      }
      case 'if':
      case 'with':
      case 'range':
        return this.#escapeBranches(context, statement)
    }
  }

  #escapeBranches(start: HtmlContext, statement: BranchStatement): Escaped<Statement> {
    const outer = this.#range
    const isRange = statement.kind === 'range'
    if (isRange) this.#range = { leaving: [] }
    const body = this.#escapeList(start, statement.list)
    let context = body.context
    if (isRange) {
      context = this.#joinLoopExits(context, statement)
      if (context.state !== 'error') {
        // Escapes the body again in the context of its second iteration. Only the context at its end matters
        this.#range = { leaving: [] }
        const saved = this.#scope
        this.#scope = copyScope(saved)
        const afterSecondIteration = this.#escapeList(context, statement.list).context
        this.#scope = saved
        context = this.#join(context, afterSecondIteration, statement, 'on range loop re-entry: ')
        context = this.#joinLoopExits(context, statement)
      }
      this.#range = outer
    }

    if (statement.otherwise === null)
      return { context: this.#join(context, start, statement), node: { ...statement, list: body.node } }
    const otherwise = this.#escapeList(start, statement.otherwise)
    return {
      context: this.#join(context, otherwise.context, statement),
      node: { ...statement, list: body.node, otherwise: otherwise.node },
    }
  }

  #joinLoopExits(context: HtmlContext, statement: Statement): HtmlContext {
    return (this.#range?.leaving ?? []).reduce(
      (joined, exit) => this.#join(joined, exit, statement, 'at range loop break: '),
      context,
    )
  }

  /** The context after two branches that end in `a` and `b`; an error if they are incompatible. */
  #join(a: HtmlContext, b: HtmlContext, statement: Statement, prefix = ''): HtmlContext {
    if (a.state === 'error') return a
    if (b.state === 'error') return b
    if (a.state === 'dead') return b
    if (b.state === 'dead') return a
    if (sameContext(a, b)) return a
    if (sameContext({ ...a, urlPart: b.urlPart }, b)) return { ...a, urlPart: 'unknown' }
    if (sameContext({ ...a, jsSlash: b.jsSlash }, b)) return { ...a, jsSlash: 'unknown' }
    // `nudge` gives the context in which a value would land, such as an attribute's name inside a tag
    const nudgedA = nudge(a)
    const nudgedB = nudge(b)
    if (!sameContext(nudgedA, a) || !sameContext(nudgedB, b)) {
      const joined = this.#join(nudgedA, nudgedB, statement, prefix)
      if (joined.state !== 'error') return joined
    }
    return this.#errorAt(
      statement,
      `${prefix}{{${statement.kind}}} branches end in different contexts: ${describeContext(a)}, ${describeContext(b)}`,
    )
  }

  /** Escapes a body for a start in this context, and returns the name of the copy and the context after it. */
  #escapeCall(
    start: HtmlContext,
    name: string,
    callStatement: Statement | null = null,
  ): { context: HtmlContext; name: string } {
    const derivedName = start.state === 'text' ? name : `${name}$htmltemplate_${contextKey(start)}`
    this.#scope.called.add(derivedName)
    const output = this.#scope.outputs.get(derivedName)
    if (output !== undefined) return { context: output, name: derivedName }

    const original = this.#originals.get(name)
    if (original === undefined) {
      const message = `no such template ${quote(name)}`
      return {
        context:
          callStatement === null ? completeError(`html/template: ${message}`) : this.#errorAt(callStatement, message),
        name: derivedName,
      }
    }

    const caller = this.#body
    const outerRange = this.#range
    this.#range = null
    let attempt = this.#tryBody(start, start, original, derivedName)
    if (hasWrongAssumption(attempt)) attempt = this.#tryBody(start, attempt.context, original, derivedName)
    if (hasWrongAssumption(attempt)) {
      this.#body = original
      attempt = { ok: false, context: this.#errorAt(null, `cannot compute output context for template ${name}`) }
    }
    this.#body = caller
    this.#range = outerRange
    if (!attempt.ok) this.#scope.outputs.delete(derivedName)
    return { context: attempt.context, name: derivedName }
  }

  /** Escapes a body, assuming that its recursive calls end in `assumed`. Keeps the result only if that holds (`ok`). */
  #tryBody(start: HtmlContext, assumed: HtmlContext, original: TemplateBody, derivedName: string): Attempt {
    const saved = this.#scope
    const scope = copyScope(saved)
    scope.called.clear()
    scope.outputs.set(derivedName, assumed)
    this.#scope = scope
    this.#body = original
    const { context, node } = this.#escapeList(start, original.root)
    this.#scope = saved

    const isRecursive = scope.called.has(derivedName)
    const ok = context.state !== 'error' && (!isRecursive || sameContext(context, assumed))
    if (ok) {
      for (const [name, output] of scope.outputs) saved.outputs.set(name, output)
      for (const [name, body] of scope.bodies) saved.bodies.set(name, body)
      for (const name of scope.called) saved.called.add(name)
      saved.outputs.set(derivedName, context)
      saved.bodies.set(derivedName, { name: derivedName, source: original.source, root: node })
    }
    return { ok, context }
  }

  #escapeAction(start: HtmlContext, statement: ActionStatement): Escaped<Statement> {
    const { pipe } = statement
    if (pipe.declared.length > 0) return { context: start, node: statement }
    const current = nudge(start)

    // `html` and `urlquery` may only end a pipeline, and `html` is not enough for an attribute value without quotes
    const isUnquotedValue = current.state === 'attr' && current.delim === ' '
    for (const [i, command] of pipe.commands.entries()) {
      const name = predefinedEscaperIn(command)
      if (name === null) continue
      const isLast = i === pipe.commands.length - 1
      if (!isLast || (isUnquotedValue && name === 'html')) {
        return {
          context: this.#errorAt(statement, `predefined escaper ${quote(name)} disallowed in template`),
          node: statement,
        }
      }
    }
    if (urlStates.has(current.state) && current.urlPart === 'unknown') {
      const message = `${printNode(statement)} appears in an ambiguous context within a URL`
      return { context: this.#errorAt(statement, message), node: statement }
    }

    return { context: contextAfterValue(current), node: this.#withEscapers(statement, escapersFor(current)) }
  }

  /**
   * Adds escapers to the pipeline of a statement. If the pipeline ends with `html` or `urlquery`, this replaces an
   * equivalent escaper.
   */
  #withEscapers(statement: ActionStatement, needed: readonly EscaperName[]): Statement {
    const { pipe } = statement
    const last = pipe.commands.at(-1)!
    const pipelineEscaper = predefinedEscaperIn(last)
    const names: EscaperName[] = []
    let replacesEscaper = false
    for (const name of needed) {
      const isReplaced = pipelineEscaper !== null && equivalentPredefined[name] === pipelineEscaper
      replacesEscaper ||= isReplaced
      const previous = names.at(-1)
      if (previous !== undefined && redundantAfter[previous]?.includes(name) === true) continue
      names.push(isReplaced ? pipelineEscaper : name)
    }

    let node: Statement = { ...statement }
    if (pipelineEscaper !== null && replacesEscaper) {
      // The pipeline's own `html` or `urlquery` must run only once. If it just takes the previous command's result, it
      // moves into the filters. If it has its own arguments, it stays, and the filter is dropped.
      if (pipe.commands.length > 1 && last.args.length === 1)
        node = { ...statement, pipe: { ...pipe, commands: pipe.commands.slice(0, -1) } }
      else names.splice(names.indexOf(pipelineEscaper), 1)
    }
    this.filters.set(
      node,
      names.map((name) => escapers[name]),
    )
    return node
  }

  /** Follows the context through static text, and rewrites the text. */
  #escapeText(start: HtmlContext, statement: Statement & { kind: 'text' }): Escaped<Statement> {
    const { text } = statement
    let current = start
    // `out` replaces the part of the text before `copiedUntil`
    let out = ''
    let copiedUntil = 0
    for (let i = 0; i < text.length;) {
      const step = contextAfter(current, text.slice(i))
      const next = this.#withPosition(step.context, statement)
      const end = i + step.consumed

      if (current.state === 'text' || current.state === 'rcdata') {
        // Escapes each `<` before the one that begins a tag or comment
        const textEnd = next.state === current.state ? end : tagStart(text, i, end)
        for (let j = text.indexOf('<', i); j !== -1 && j < textEnd; j = text.indexOf('<', j + 1)) {
          if (/^<!doctype/i.test(text.slice(j, j + '<!doctype'.length))) continue
          out += `${text.slice(copiedUntil, j)}&lt;`
          copiedUntil = j + 1
        }
      } else if (isRemovedComment(current)) {
        // Removes the comment. One with a line break leaves a line break, which can end a statement in JavaScript.
        if (current.state === 'jsBlockComment')
          out += /[\n\r\u2028\u2029]/.test(text.slice(copiedUntil, end)) ? '\n' : ' '
        else if (current.state === 'cssBlockComment') out += ' '
        copiedUntil = end
      }

      if (next.state !== current.state && isRemovedComment(next)) {
        // Also removes the characters that began the comment
        const startLength = longCommentStarts[next.state]?.length ?? '//'.length
        out += text.slice(copiedUntil, end - startLength)
        copiedUntil = end
      }

      // In a literal of JavaScript, these tags would still affect the HTML parser
      if (isScriptLiteral(current.state) && /<(?:script|\/script|!--)/i.test(text.slice(i, end))) {
        out += text.slice(copiedUntil, i) + text.slice(i, end).replace(/<(script|\/script|!--)/gi, '\\x3C$1')
        copiedUntil = end
      }
      current = next
      if (current.state === 'error') return { context: current, node: statement }
      i = end
    }

    const isUnchanged = copiedUntil === 0
    if (isUnchanged) return { context: current, node: statement }
    if (!isRemovedComment(current)) out += text.slice(copiedUntil)
    return { context: current, node: { ...statement, text: out } }
  }
}

/** Whether the body calls itself, and ends in another context than was assumed for that call. */
const hasWrongAssumption = ({ ok, context }: Attempt): boolean => !ok && context.state !== 'error'

/** Comments are removed, except within an attribute value. */
const isRemovedComment = ({ state, delim }: HtmlContext): boolean => isComment(state) && delim === ''

/** `html` or `urlquery` if the command calls one of them; otherwise null. */
function predefinedEscaperIn({ args: [first] }: Command): EscaperName | null {
  return first.kind === 'identifier' && predefinedEscapers.has(first.name) ? (first.name as EscaperName) : null
}

/** The escapers for an action in this context, in their order. */
function escapersFor({ state, urlPart, delim }: HtmlContext): EscaperName[] {
  const stateEscaper = escaperByState[state] ?? (isComment(state) ? 'commentEscaper' : null)
  const names: EscaperName[] = stateEscaper === null ? [] : [stateEscaper]
  if (urlStates.has(state)) {
    if (urlPart === 'none') names.push('urlFilter')
    const isCssString = state === 'cssDoubleQuoted' || state === 'cssSingleQuoted'
    if (urlPart === 'queryOrFragment') names.push('urlEscaper')
    else names.push(isCssString ? 'cssEscaper' : 'urlNormalizer')
  }
  if (delim === ' ') names.push('nospaceEscaper')
  else if (delim !== '') names.push('attrEscaper')
  return names
}

function contextAfterValue(context: HtmlContext): HtmlContext {
  if (context.state === 'js') return { ...context, jsSlash: 'divide' }
  if (context.state === 'tag') return { ...context, state: 'attrName' }
  return context
}

function copyScope(scope: Scope): Scope {
  return { outputs: new Map(scope.outputs), bodies: new Map(scope.bodies), called: new Set(scope.called) }
}

function completeError(message: string): HtmlContext {
  return { ...errorContext(message), isErrorComplete: true }
}
