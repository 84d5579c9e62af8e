// Makes a template safe for HTML. Each action gets the escapers for its position in the document. In the static text,
// comments are removed, and a `<` that begins no tag is escaped. A body (named template) that is called at different
// kinds of positions is copied for each of them.
// Source of the rules: Go's html/template/escape.go.
//
// A context is the kind of position in the document, such as text, a URL or a script (html-context.ts). An action is a
// `{{ }}` that prints a value. The derived name of a body is the name of its copy for one context.
import { quote } from '../../core/model/labels.ts'
import type { List, Pipe, Statement, TemplateBody } from './ast.ts'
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
  const main = escaper.escapeRoot(template.name)
  if (main !== null) return { kind: 'failed', message: main }
  // Bodies that functions call by name start a new document
  for (const name of byName ? template.bodies.keys() : []) {
    const why = name === template.name ? null : escaper.escapeRoot(name)
    if (why !== null) escaper.refuse(name, why)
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

type BranchStatement = Extract<Statement, { kind: 'if' | 'with' | 'range' }>

/** The context after `break` or `continue`, which execution never reaches. */
const dead: HtmlContext = { ...textContext, state: 'dead' }
const predefined: ReadonlySet<string> = new Set(['html', 'urlquery'])
/** For each escaper, the predefined function (`html` or `urlquery`) that has the same effect. */
const alike: Partial<Record<EscaperName, EscaperName>> = {
  attrEscaper: 'html',
  htmlEscaper: 'html',
  rcdataEscaper: 'html',
  urlEscaper: 'urlquery',
  urlNormalizer: 'urlquery',
}
/** For each escaper, those that have no effect directly after it. */
const redundant: Partial<Record<EscaperName, readonly EscaperName[]>> = {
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
const escaperOf: Partial<Record<HtmlState, EscaperName>> = {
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

class TemplateEscaper {
  /** The escapers that the execution applies to the value of each action. */
  readonly filters = new Map<Statement, readonly ((value: unknown) => unknown)[]>()
  readonly #originals: ReadonlyMap<string, TemplateBody>
  #scope: Scope = { outputs: new Map(), bodies: new Map(), called: new Set() }
  #range: RangeScope | null = null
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
    const { context } = this.#callBody(textContext, name, null)
    if (context.state === 'error' || context.state !== 'text') {
      this.#scope = before
      if (context.state === 'error') return context.error
      return `html/template:${name}: ends in a non-text context: ${describeContext(context)}`
    }
    return null
  }

  /** Replaces a body by one that fails with this reason when it is called. */
  refuse(name: string, why: string): void {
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
        throw new FunctionError(why)
      },
    ])
    this.#scope.bodies.set(name, { ...original, root: { kind: 'list', from: 0, nodes: [statement] } })
  }

  #error(node: Statement | null, message: string): HtmlContext {
    const where = node === null ? this.#body.name : locate(this.#body.source, node.from)
    return completeError(`html/template:${where}: ${message}`)
  }

  /** Adds the line of the statement to an error without a position. */
  #placed(context: HtmlContext, node: Statement): HtmlContext {
    if (context.state !== 'error' || context.isErrorComplete) return context
    return completeError(
      `html/template:${this.#body.source.name}:${lineOf(this.#body.source.text, node.from)}: ${context.error}`,
    )
  }

  #list(start: HtmlContext, list: List): Escaped<List> {
    let context = start
    const nodes: Statement[] = []
    for (const statement of list.nodes) {
      const done = this.#statement(context, statement)
      context = done.context
      nodes.push(done.node)
      if (context.state === 'dead' || context.state === 'error') break
    }
    return { context, node: { ...list, nodes } }
  }

  #statement(context: HtmlContext, statement: Statement): Escaped<Statement> {
    if (context.state === 'error') return { context, node: statement }
    switch (statement.kind) {
      case 'text':
        return this.#text(context, statement)
      case 'action':
        return this.#action(context, statement)
      case 'break':
      case 'continue':
        this.#range?.leaving.push(context)
        return { context: dead, node: statement }
      case 'template': {
        const { context: after, name } = this.#callBody(context, statement.name, statement)
        return { context: after, node: { ...statement, name } }
      }
      case 'if':
      case 'with':
      case 'range':
        return this.#branch(context, statement)
    }
  }

  #branch(start: HtmlContext, statement: BranchStatement): Escaped<Statement> {
    const outer = this.#range
    const isRange = statement.kind === 'range'
    if (isRange) this.#range = { leaving: [] }
    const body = this.#list(start, statement.list)
    let context = body.context
    if (isRange) {
      context = this.#joinLeaving(context, statement)
      if (context.state !== 'error') {
        // Escapes the body again in the context of its second iteration. Only the context at its end matters
        this.#range = { leaving: [] }
        const saved = this.#scope
        this.#scope = copyScope(saved)
        const again = this.#list(context, statement.list).context
        this.#scope = saved
        context = this.#joinLeaving(this.#join(context, again, statement, 'on range loop re-entry: '), statement)
      }
      this.#range = outer
    }
    if (statement.otherwise === null)
      return { context: this.#join(context, start, statement), node: { ...statement, list: body.node } }
    const otherwise = this.#list(start, statement.otherwise)
    return {
      context: this.#join(context, otherwise.context, statement),
      node: { ...statement, list: body.node, otherwise: otherwise.node },
    }
  }

  #joinLeaving(context: HtmlContext, statement: Statement): HtmlContext {
    return (this.#range?.leaving ?? []).reduce(
      (joined, each) => this.#join(joined, each, statement, 'at range loop break: '),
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
    const c = nudge(a)
    const d = nudge(b)
    if (!sameContext(c, a) || !sameContext(d, b)) {
      const joined = this.#join(c, d, statement, prefix)
      if (joined.state !== 'error') return joined
    }
    return this.#error(
      statement,
      `${prefix}{{${statement.kind}}} branches end in different contexts: ${describeContext(a)}, ${describeContext(b)}`,
    )
  }

  /** Escapes a body for a start in this context, and returns the name of the copy and the context after it. */
  #callBody(start: HtmlContext, name: string, at: Statement | null): { context: HtmlContext; name: string } {
    const derived = start.state === 'text' ? name : `${name}$htmltemplate_${contextKey(start)}`
    this.#scope.called.add(derived)
    const known = this.#scope.outputs.get(derived)
    if (known !== undefined) return { context: known, name: derived }
    const original = this.#originals.get(name)
    if (original === undefined) {
      const message = `no such template ${quote(name)}`
      return {
        context: at === null ? completeError(`html/template: ${message}`) : this.#error(at, message),
        name: derived,
      }
    }
    const caller = this.#body
    const outerRange = this.#range
    this.#range = null
    let context = this.#tryBody(start, start, original, derived)
    if (context.ok === false && context.context.state !== 'error') {
      // The body calls itself, and ends in another context than assumed: tries again with that context
      context = this.#tryBody(start, context.context, original, derived)
      if (context.ok === false && context.context.state !== 'error') {
        this.#body = original
        context = { ok: false, context: this.#error(null, `cannot compute output context for template ${name}`) }
      }
    }
    this.#body = caller
    this.#range = outerRange
    if (!context.ok) this.#scope.outputs.delete(derived)
    return { context: context.context, name: derived }
  }

  /** Escapes a body, assuming that its recursive calls end in `assumed`. Keeps the result only if that holds (`ok`). */
  #tryBody(
    start: HtmlContext,
    assumed: HtmlContext,
    original: TemplateBody,
    derived: string,
  ): { ok: boolean; context: HtmlContext } {
    const saved = this.#scope
    const scope = copyScope(saved)
    scope.called.clear()
    scope.outputs.set(derived, assumed)
    this.#scope = scope
    this.#body = original
    const { context, node } = this.#list(start, original.root)
    this.#scope = saved
    const ok = context.state !== 'error' && (!scope.called.has(derived) || sameContext(context, assumed))
    if (ok) {
      for (const [name, output] of scope.outputs) saved.outputs.set(name, output)
      for (const [name, body] of scope.bodies) saved.bodies.set(name, body)
      for (const name of scope.called) saved.called.add(name)
      saved.outputs.set(derived, context)
      saved.bodies.set(derived, { name: derived, source: original.source, root: node })
    }
    return { ok, context }
  }

  #action(start: HtmlContext, statement: Statement & { kind: 'action' }): Escaped<Statement> {
    const { pipe } = statement
    if (pipe.declared.length > 0) return { context: start, node: statement }
    const c = nudge(start)
    for (const [i, { args }] of pipe.commands.entries()) {
      const name = args[0].kind === 'identifier' ? args[0].name : ''
      if (
        predefined.has(name) &&
        (i < pipe.commands.length - 1 || (c.state === 'attr' && c.delim === ' ' && name === 'html'))
      ) {
        return {
          context: this.#error(statement, `predefined escaper ${quote(name)} disallowed in template`),
          node: statement,
        }
      }
    }
    const wanted = this.#escapersFor(c, statement)
    if (!Array.isArray(wanted)) return { context: wanted, node: statement }
    const context: HtmlContext =
      c.state === 'js' ? { ...c, jsSlash: 'divide' } : c.state === 'tag' ? { ...c, state: 'attrName' } : c
    return { context, node: this.#withEscapers(statement, wanted) }
  }

  /** The escapers for an action in this context, in their order; or an error context. */
  #escapersFor(c: HtmlContext, statement: Statement): EscaperName[] | HtmlContext {
    const own = escaperOf[c.state] ?? (isComment(c.state) ? 'commentEscaper' : null)
    const out: EscaperName[] = own === null ? [] : [own]
    if (urlStates.has(c.state)) {
      if (c.urlPart === 'unknown')
        return this.#error(statement, `${printNode(statement)} appears in an ambiguous context within a URL`)
      if (c.urlPart === 'none') out.push('urlFilter')
      const isCss = c.state === 'cssDoubleQuoted' || c.state === 'cssSingleQuoted'
      out.push(c.urlPart === 'queryOrFragment' ? 'urlEscaper' : isCss ? 'cssEscaper' : 'urlNormalizer')
    }
    if (c.delim === ' ') out.push('nospaceEscaper')
    else if (c.delim !== '') out.push('attrEscaper')
    return out
  }

  /**
   * Adds escapers to the pipeline of a statement. If the pipeline ends with `html` or `urlquery`, this replaces an
   * equivalent escaper.
   */
  #withEscapers(statement: Statement & { kind: 'action' }, wanted: readonly EscaperName[]): Statement {
    const { pipe } = statement
    const last = pipe.commands.at(-1)!
    const own =
      last.args[0].kind === 'identifier' && predefined.has(last.args[0].name)
        ? (last.args[0].name as EscaperName)
        : null
    const names: EscaperName[] = []
    let moves = false
    for (const name of wanted) {
      const isOwn = own !== null && alike[name] === own
      moves ||= isOwn
      const previous = names.at(-1)
      if (previous !== undefined && redundant[previous]?.includes(name) === true) continue
      names.push(isOwn ? own : name)
    }
    let node: Statement = { ...statement }
    if (own !== null && moves) {
      // The pipeline's own `html` or `urlquery` must run only once. If it just takes the previous command's result, it
      // moves into the filters. If it has its own arguments, it stays, and the filter is dropped.
      if (pipe.commands.length > 1 && last.args.length === 1)
        node = { ...statement, pipe: { ...pipe, commands: pipe.commands.slice(0, -1) } }
      else names.splice(names.indexOf(own), 1)
    }
    this.filters.set(
      node,
      names.map((name) => escapers[name]),
    )
    return node
  }

  /** Follows the context through static text, and rewrites the text. `out` is the new text for all before `written`. */
  #text(start: HtmlContext, statement: Statement & { kind: 'text' }): Escaped<Statement> {
    const { text } = statement
    let c = start
    let out = ''
    let written = 0
    for (let i = 0; i < text.length;) {
      const step = contextAfter(c, text.slice(i))
      const next = this.#placed(step.context, statement)
      const end = i + step.read
      if (c.state === 'text' || c.state === 'rcdata') {
        const open = next.state === c.state ? -1 : text.lastIndexOf('<', end - 1)
        const until = open < i ? end : open
        for (let j = text.indexOf('<', i); j !== -1 && j < until; j = text.indexOf('<', j + 1)) {
          if (/^<!doctype/i.test(text.slice(j, j + 9))) continue
          out += `${text.slice(written, j)}&lt;`
          written = j + 1
        }
      } else if (isComment(c.state) && c.delim === '') {
        // Removes the comment. One with a line break leaves a line break, which can end a statement in JavaScript.
        if (c.state === 'jsBlockComment') out += /[\n\r\u2028\u2029]/.test(text.slice(written, end)) ? '\n' : ' '
        else if (c.state === 'cssBlockComment') out += ' '
        written = end
      }
      if (next.state !== c.state && isComment(next.state) && next.delim === '') {
        // Also removes the characters that began the comment
        const mark =
          next.state === 'htmlComment' || next.state === 'jsHtmlOpenComment'
            ? 4
            : next.state === 'jsHtmlCloseComment'
              ? 3
              : 2
        out += text.slice(written, end - mark)
        written = end
      }
      if (isScriptLiteral(c.state) && /<(?:script|\/script|!--)/i.test(text.slice(i, end))) {
        out += text.slice(written, i) + text.slice(i, end).replace(/<(script|\/script|!--)/gi, '\\x3C$1')
        written = end
      }
      c = next
      if (c.state === 'error') return { context: c, node: statement }
      i = end
    }
    if (written === 0) return { context: c, node: statement }
    if (!isComment(c.state) || c.delim !== '') out += text.slice(written)
    return { context: c, node: { ...statement, text: out } }
  }
}

function copyScope(scope: Scope): Scope {
  return { outputs: new Map(scope.outputs), bodies: new Map(scope.bodies), called: new Set(scope.called) }
}

function completeError(message: string): HtmlContext {
  return { ...errorContext(message), isErrorComplete: true }
}
