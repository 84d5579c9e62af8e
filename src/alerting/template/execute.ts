// Executes a parsed Go template with some data. A "body" is one named template of the set. Execution is synchronous and
// bounded: a function that needs outside data, such as `query`, throws `Unanswered`, and expand.ts fetches the answer
// and runs the template again.
//
// Rules, messages and terms are those of Go's text/template/exec.go: `dot` is the current data, and `final` is the
// value that the previous command of a pipeline passes on.
//
// Values stand for Go's (value.ts): undefined is no value, null is nil, a bigint is an integer, and a number is a
// float64. `E` is the environment that the caller passes to the template's functions.
import { quote } from '../../core/model/labels.ts'
import type {
  Command,
  List,
  Node,
  NumberConstant,
  Operand,
  Pipe,
  RangeStatement,
  Statement,
  TemplateBody,
  Variable,
} from './ast.ts'
import { locate, printNode } from './ast.ts'
import { builtins, callOf } from './builtins.ts'
import { printValue, sortedKeys } from './print.ts'
import { durationMethods, timeMethods } from './time.ts'
import type { FunctionContext, FunctionTable, GoType, Method, TemplateFunction } from './value.ts'
import {
  DurationValue,
  FunctionError,
  ListValue,
  MapValue,
  NamedInteger,
  OmittedValue,
  PrintedValue,
  StructValue,
  TimeValue,
  canBeNil,
  integerOf,
  isAssignable,
  isTrue,
  stringOf,
  textMax,
  typeName,
  withoutInterface,
} from './value.ts'

/**
 * The reason why an expansion failed, with the complete message:
 * `template: name:line:column: executing "name" at <node>: …`.
 */
export class ExecutionError extends Error {
  override readonly name = 'ExecutionError'
}

/** Thrown for a question that has no answer yet. The execution is started again when the answer is there. */
export class Unanswered extends Error {
  readonly question: string
  constructor(question: string) {
    super('BUG: unanswered question left the template engine')
    this.question = question
  }
}

/** Ends an execution early, when it has written `outputWanted`. */
class EnoughOutput extends Error {}

export type ExecutionLimits = Readonly<{
  /** Limit of the output in UTF-16 units. */
  outputMax: number
  /** The execution ends without an error as soon as the output is longer than this. */
  outputWanted?: number
  /** Limit of executed statements, commands and list elements, over all executions of one expansion. */
  stepsMax: number
  /** Limit of templates within templates, and of nesting within them. */
  depthMax: number
  /** Limit of a function's result in UTF-16 units. Default: `textMax`. */
  resultMax?: number
}>

/** Remaining steps, for all executions of one expansion. `late` tells whether the time is over. */
export type Budget = { steps: number; readonly late: () => boolean }

/** For html/template: the functions that escape the output of each action. Empty for text templates. */
export type Filters = ReadonlyMap<Statement, readonly ((value: unknown) => unknown)[]>

/** Means that the command gets no value from the pipeline. */
const missing = Symbol('missing')
/** The operands of a call without arguments. Other lists of operands begin with the function itself. */
const onlyItself: readonly Operand[] = []

/** How a statement has ended: normally (`end`), or by `break` or `continue`. */
type Ending = 'end' | 'break' | 'continue'

export class Execution<E> {
  /** Whether the execution has failed because of `outputMax`. */
  isTooLong = false
  /** Whether it has failed because a template or a field does not exist. */
  hasUnknownName = false
  readonly #bodies: ReadonlyMap<string, TemplateBody>
  readonly #functions: FunctionTable<E>
  readonly #limits: ExecutionLimits
  readonly #budget: Budget
  readonly #filters: Filters
  readonly #context: FunctionContext<E>
  #body: TemplateBody
  /** The node that is being executed, which error messages name. */
  #node: Node | null = null
  /** The stack of variables: their names here, and their values at the same indexes of `#values`. */
  #names: string[] = []
  #values: unknown[] = []
  #depth = 0
  /** Joined at the end, because a string that grew piece by piece takes several times the memory of its text. */
  #out = { parts: [] as string[], length: 0 }

  constructor(
    bodies: ReadonlyMap<string, TemplateBody>,
    main: TemplateBody,
    functions: FunctionTable<E>,
    env: E,
    answers: ReadonlyMap<string, Answer>,
    limits: ExecutionLimits,
    budget: Budget,
    filters: Filters,
  ) {
    this.#bodies = bodies
    this.#body = main
    this.#functions = functions
    this.#limits = limits
    this.#budget = budget
    this.#filters = filters
    this.#context = {
      env,
      ask: (question) => {
        const answer = answers.get(question)
        if (answer === undefined) throw new Unanswered(question)
        if (answer.kind === 'failed') throw new FunctionError(answer.message)
        return answer.value
      },
      execute: (name, data) => this.#executeNamed(name, data),
    }
  }

  run(data: unknown): string {
    try {
      this.#enter(this.#body, data)
    } catch (thrown) {
      if (!(thrown instanceof EnoughOutput)) throw thrown
    }
    return this.#out.parts.join('')
  }

  /** Runs a body for a template function, such as `tmpl`. Its errors become errors of that function. */
  #executeNamed(name: string, data: unknown): string {
    const body = this.#bodies.get(name)
    if (body === undefined) throw new FunctionError(`html/template: ${quote(name)} is undefined`)
    const saved = {
      body: this.#body,
      node: this.#node,
      names: this.#names,
      values: this.#values,
      depth: this.#depth,
      out: this.#out,
    }
    this.#body = body
    this.#out = { parts: [], length: 0 }
    try {
      this.#enter(body, data)
      return this.#out.parts.join('')
    } catch (thrown) {
      if (thrown instanceof ExecutionError) throw new FunctionError(thrown.message)
      throw thrown
    } finally {
      this.#body = saved.body
      this.#node = saved.node
      this.#names = saved.names
      this.#values = saved.values
      this.#depth = saved.depth
      this.#out = saved.out
    }
  }

  /** Starts a body, which has no variables except `$`. */
  #enter(body: TemplateBody, data: unknown): void {
    this.#body = body
    this.#names = ['$']
    this.#values = [data]
    if (++this.#depth > this.#limits.depthMax) this.#fail(`exceeded maximum template depth (${this.#limits.depthMax})`)
    this.#walkList(data, body.root)
    this.#depth--
  }

  #failOnName(message: string): never {
    this.hasUnknownName = true
    this.#fail(message)
  }

  #fail(message: string): never {
    if (this.#node === null) throw new ExecutionError(`template: ${this.#body.name}: ${message}`)
    throw new ExecutionError(
      `template: ${locate(this.#body.source, this.#node.from)}: executing ${quote(this.#body.name)} at <${printNode(this.#node)}>: ${message}`,
    )
  }

  /** Counts one step against the budget. The clock is read only every 1,024 steps. */
  #step(): void {
    if (--this.#budget.steps < 0) this.#fail('exceeded the number of steps an expansion may take')
    if ((this.#budget.steps & 1023) === 0 && this.#budget.late()) this.#fail('expansion took too long')
  }

  #write(text: string): void {
    if (this.#out.length + text.length > this.#limits.outputMax) {
      this.isTooLong = true
      this.#fail(`output exceeds ${this.#limits.outputMax} characters`)
    }
    this.#out.parts.push(text)
    this.#out.length += text.length
    if (this.#out.length > (this.#limits.outputWanted ?? Infinity)) throw new EnoughOutput()
  }

  // Statements

  #walkList(dot: unknown, list: List): Ending {
    if (++this.#depth > this.#limits.depthMax) this.#fail(`exceeded maximum template depth (${this.#limits.depthMax})`)
    this.#node = list
    for (const statement of list.nodes) {
      const ending = this.#walk(dot, statement)
      if (ending !== 'end') {
        this.#depth--
        return ending
      }
    }
    this.#depth--
    return 'end'
  }

  #walk(dot: unknown, statement: Statement): Ending {
    this.#node = statement
    this.#step()
    switch (statement.kind) {
      case 'text':
        this.#write(statement.text)
        return 'end'
      case 'action': {
        const value = this.#pipe(dot, statement.pipe)
        if (statement.pipe.declared.length === 0) this.#print(statement, value)
        return 'end'
      }
      case 'if':
      case 'with': {
        const mark = this.#names.length
        const value = this.#pipe(dot, statement.pipe)
        let ending: Ending = 'end'
        if (isTrue(value)) ending = this.#walkList(statement.kind === 'with' ? value : dot, statement.list)
        else if (statement.otherwise !== null) ending = this.#walkList(dot, statement.otherwise)
        this.#forget(mark)
        return ending
      }
      case 'range':
        return this.#range(dot, statement)
      case 'template':
        this.#call(dot, statement)
        return 'end'
      case 'break':
      case 'continue':
        return statement.kind
    }
  }

  #print(statement: Statement, value: unknown): void {
    const filters = this.#filters.get(statement)
    let shown = value
    let text: string
    try {
      if (filters !== undefined) for (const filter of filters) shown = filter(shown)
      this.#node = statement
      text = shown === undefined ? '<no value>' : printValue(shown instanceof StructValue ? pointedTo(shown) : shown)
    } catch (thrown) {
      if (thrown instanceof FunctionError) this.#fail(thrown.message)
      throw thrown
    }
    this.#write(text)
  }

  /** Prints a value for messages. */
  #printed(value: unknown): string {
    try {
      return printValue(value)
    } catch (thrown) {
      if (thrown instanceof FunctionError) return typeName(value)
      throw thrown
    }
  }

  /** Pops the variables that were declared since the stack had the length `mark`. */
  #forget(mark: number): void {
    this.#names.length = mark
    this.#values.length = mark
  }

  #range(dot: unknown, statement: RangeStatement): Ending {
    const mark = this.#names.length
    const { declared, isAssignment } = statement.pipe
    const value = this.#pipe(dot, statement.pipe)
    // The pipeline has pushed the loop's variables, so they are the last ones below this height of the stack
    const inside = this.#names.length
    /** Returns false to end the loop. */
    const iterate = (key: unknown, element: unknown): boolean => {
      this.#step()
      if (declared.length > 0) {
        if (isAssignment) {
          if (declared.length > 1) {
            this.#assign(declared[0]!.name, key)
            this.#assign(declared[1]!.name, element)
          } else this.#assign(declared[0]!.name, element)
        } else {
          this.#values[inside - 1] = element
          if (declared.length > 1) this.#values[inside - 2] = key
        }
      }
      const ending = this.#walkList(element, statement.list)
      this.#forget(inside)
      return ending !== 'break'
    }
    let empty = false
    const count = integerOf(value)
    if (count !== null) {
      if (declared.length > 1) this.#fail(`can't use ${printValue(value)} to iterate over more than one variable`)
      empty = count <= 0n
      for (let i = 0n; i < count; i++) if (!iterate(undefined, i)) break
    } else if (value instanceof ListValue) {
      empty = value.items.length === 0
      let i = 0n
      // Callers mark items as omitted to shorten the output without changing the length of the list
      for (const item of value.items) if (!(item instanceof OmittedValue) && !iterate(i++, item)) break
    } else if (value instanceof MapValue) {
      empty = value.entries.size === 0
      for (const key of sortedKeys(value)) if (!iterate(key, value.entries.get(key))) break
    } else if (value === undefined) empty = true
    else this.#fail(`range can't iterate over ${this.#printed(value)}`)
    const ending = empty && statement.otherwise !== null ? this.#walkList(dot, statement.otherwise) : 'end'
    this.#forget(mark)
    return ending
  }

  #call(dot: unknown, statement: Statement & { kind: 'template' }): void {
    const body = this.#bodies.get(statement.name)
    if (body === undefined) this.#failOnName(`template ${quote(statement.name)} not defined`)
    const data = statement.pipe === null ? undefined : this.#pipe(dot, statement.pipe)
    const saved = { body: this.#body, node: this.#node, names: this.#names, values: this.#values }
    if (this.#depth >= this.#limits.depthMax) {
      this.#node = statement
      this.#fail(`exceeded maximum template depth (${this.#limits.depthMax})`)
    }
    this.#enter(body, data)
    this.#body = saved.body
    this.#node = saved.node
    this.#names = saved.names
    this.#values = saved.values
  }

  // Variables

  #lookUp(name: string): unknown {
    const at = this.#names.lastIndexOf(name)
    if (at === -1) this.#fail(`undefined variable: ${name}`)
    return this.#values[at]
  }

  #assign(name: string, value: unknown): void {
    const at = this.#names.lastIndexOf(name)
    if (at === -1) this.#fail(`undefined variable: ${name}`)
    this.#values[at] = value
  }

  // Pipelines

  #pipe(dot: unknown, pipe: Pipe): unknown {
    this.#node = pipe
    let value: unknown = missing
    for (const command of pipe.commands) value = withoutInterface(this.#command(dot, command, value))
    for (const { name } of pipe.declared) {
      if (pipe.isAssignment) this.#assign(name, value)
      else {
        this.#names.push(name)
        this.#values.push(value)
      }
    }
    return value
  }

  /** @param final result of the previous command in the pipeline. */
  #command(dot: unknown, command: Command, final: unknown): unknown {
    this.#step()
    const first = command.args[0]
    switch (first.kind) {
      case 'field':
        this.#node = first
        return this.#fields(dot, dot, first, first.fields, command.args, final)
      case 'chain':
        return this.#chain(dot, first, command.args, final)
      case 'identifier':
        return this.#function(dot, first, command, command.args, final)
      case 'pipe':
        this.#refuseArguments(command.args, final)
        return this.#nested(dot, first)
      case 'variable':
        return this.#variable(dot, first, command.args, final)
    }
    this.#node = first
    this.#refuseArguments(command.args, final)
    switch (first.kind) {
      case 'bool':
      case 'string':
        return first.value
      case 'dot':
        return dot
      case 'nil':
        return this.#fail('nil is not a command')
      case 'number':
        return this.#constant(first)
    }
  }

  #nested(dot: unknown, pipe: Pipe): unknown {
    if (++this.#depth > this.#limits.depthMax) this.#fail(`exceeded maximum template depth (${this.#limits.depthMax})`)
    const value = this.#pipe(dot, pipe)
    this.#depth--
    return value
  }

  #refuseArguments(args: readonly Operand[], final: unknown): void {
    if (args.length > 1 || final !== missing) this.#fail(`can't give argument to non-function ${printNode(args[0]!)}`)
  }

  /** The value of a number whose type is not given by its use. The type depends on how the number is written. */
  #constant(node: NumberConstant): unknown {
    this.#node = node
    if (node.isComplex) return this.#fail(`complex numbers are not supported: ${node.text}`)
    const looksFloat = /[.eEpP]/.test(node.text) && !node.text.startsWith("'") && !/^0[xX][^pP]*$/.test(node.text)
    if (looksFloat && node.float !== undefined) return node.float
    if (node.int !== undefined) return node.int
    return this.#fail(`${node.text} overflows int`)
  }

  #variable(dot: unknown, node: Variable, args: readonly Operand[], final: unknown): unknown {
    this.#node = node
    const value = this.#lookUp(node.name)
    if (node.fields.length > 0) return this.#fields(dot, value, node, node.fields, args, final)
    if (args.length > 1 || final !== missing)
      this.#fail(`can't give argument to non-function ${printNode(args[0] ?? node)}`)
    return value
  }

  #chain(dot: unknown, node: Operand & { kind: 'chain' }, args: readonly Operand[], final: unknown): unknown {
    this.#node = node
    if (node.operand.kind === 'nil') this.#fail(`indirection through explicit nil in ${printNode(node)}`)
    const value = this.#argument(dot, 'interface {}', node.operand)
    return this.#fields(dot, value === null ? undefined : value, node, node.fields, args, final)
  }

  #fields(
    dot: unknown,
    receiver: unknown,
    node: Node,
    fields: readonly string[],
    args: readonly Operand[],
    final: unknown,
  ): unknown {
    let value = receiver
    let type: GoType = typeName(value)
    for (let i = 0; i < fields.length; i++) {
      const last = i === fields.length - 1
      const holder = value
      value = this.#field(dot, fields[i]!, node, last ? args : onlyItself, last ? final : missing, value, type)
      type = fieldType(holder, fields[i]!, value)
    }
    return value
  }

  #field(
    dot: unknown,
    name: string,
    node: Node,
    args: readonly Operand[],
    final: unknown,
    receiver: unknown,
    type: GoType,
  ): unknown {
    if (receiver === undefined) return undefined
    if (receiver === null) return this.#fail(`nil pointer evaluating ${type}.${name}`)
    const method = methodOf(receiver, name)
    if (method !== null) {
      const bound: TemplateFunction<E> = {
        params: method.params,
        variadic: method.variadic ?? false,
        call: (given) => method.call(receiver, given),
      }
      return this.#invoke(dot, bound, { isBuiltin: false }, node, name, args, final)
    }
    const hasArguments = args.length > 1 || final !== missing
    if ((receiver instanceof StructValue || receiver instanceof PrintedValue) && receiver.fields.has(name)) {
      if (hasArguments) this.#fail(`${name} has arguments but cannot be invoked as function`)
      return receiver.fields.get(name)
    }
    if (receiver instanceof MapValue) {
      if (hasArguments) this.#fail(`${name} is not a method but has arguments`)
      return receiver.entries.has(name) ? receiver.entries.get(name) : receiver.missing
    }
    return this.#failOnName(`can't evaluate field ${name} in type ${type}`)
  }

  // Calls

  #function(
    dot: unknown,
    node: Operand & { kind: 'identifier' },
    at: Node,
    args: readonly Operand[],
    final: unknown,
  ): unknown {
    this.#node = node
    const own = this.#functions.get(node.name)
    const found = own ?? builtins.get(node.name)
    if (found === undefined) return this.#fail(`${quote(node.name)} is not a defined function`)
    return this.#invoke(dot, found as TemplateFunction<E>, { isBuiltin: own === undefined }, at, node.name, args, final)
  }

  /** @param words the operands of the command: the function, then its arguments. Empty for a call without arguments. */
  #invoke(
    dot: unknown,
    fn: TemplateFunction<E>,
    { isBuiltin }: Readonly<{ isBuiltin: boolean }>,
    at: Node,
    name: string,
    words: readonly Operand[],
    final: unknown,
  ): unknown {
    const args = words.length === 0 ? words : words.slice(1)
    const { params } = fn
    const count = args.length + (final === missing ? 0 : 1)
    const fixed = fn.variadic === true ? params.length - 1 : params.length
    if (fn.variadic === true && count < fixed)
      this.#fail(`wrong number of args for ${name}: want at least ${fixed} got ${args.length}`)
    if (fn.variadic !== true && count !== fixed)
      this.#fail(`wrong number of args for ${name}: want ${fixed} got ${count}`)
    const rest = params.at(-1) ?? 'interface {}'
    if (isBuiltin && (name === 'and' || name === 'or')) {
      let value: unknown
      for (const arg of args) {
        value = this.#argument(dot, rest, arg)
        // `or` stops at the first true argument, and `and` at the first false one
        if (isTrue(value) === (name === 'or')) return value
      }
      return final === missing ? value : this.#convert(final, rest)
    }
    const given: unknown[] = args.map((arg, i) => this.#argument(dot, i < fixed ? params[i]! : rest, arg))
    if (final !== missing) given.push(this.#convert(final, count - 1 < fixed ? params[count - 1]! : rest))
    let result: unknown
    try {
      // `callOf` always throws, because the data of templates has no functions
      if (isBuiltin && name === 'call') callOf(args.length === 0 ? typeName(final) : printNode(args[0]!), given[0])
      result = fn.call(given, this.#context)
    } catch (thrown) {
      if (!(thrown instanceof FunctionError)) throw thrown
      this.#node = at
      return this.#fail(`error calling ${name}: ${thrown.message}`)
    }
    const text = stringOf(result)
    const { resultMax = textMax } = this.#limits
    if (text !== null && text.length > resultMax) {
      this.#node = at
      this.#fail(`error calling ${name}: result of ${text.length} characters is over the limit of ${resultMax}`)
    }
    return result
  }

  #argument(dot: unknown, type: GoType, node: Operand): unknown {
    this.#node = node
    switch (node.kind) {
      case 'dot':
        return this.#convert(dot, type)
      case 'nil':
        // Parameters of type reflect.Value get no value, others a nil of their type
        if (canBeNil(type)) return type === 'reflect.Value' ? undefined : null
        return this.#fail(`cannot assign nil to ${type}`)
      case 'field':
        return this.#convert(this.#fields(dot, dot, node, node.fields, onlyItself, missing), type)
      case 'variable':
        return this.#convert(this.#variable(dot, node, onlyItself, missing), type)
      case 'pipe':
        return this.#convert(this.#nested(dot, node), type)
      case 'identifier':
        return this.#convert(this.#function(dot, node, node, onlyItself, missing), type)
      case 'chain':
        return this.#convert(this.#chain(dot, node, onlyItself, missing), type)
    }
    switch (type) {
      case 'string':
        return node.kind === 'string' ? node.value : this.#fail(`expected string; found ${printNode(node)}`)
      case 'bool':
        return node.kind === 'bool' ? node.value : this.#fail(`expected bool; found ${printNode(node)}`)
      case 'int':
      case 'time.Duration': {
        const whole = node.kind === 'number' ? node.int : undefined
        if (whole === undefined) return this.#fail(`expected integer; found ${printNode(node)}`)
        return type === 'int' ? whole : new DurationValue(whole)
      }
      case 'float64':
        return node.kind === 'number' && node.float !== undefined
          ? node.float
          : this.#fail(`expected float; found ${printNode(node)}`)
      case 'interface {}':
      case 'reflect.Value':
        return node.kind === 'number' ? this.#constant(node) : node.value
    }
    return this.#fail(`can't handle ${printNode(node)} for arg of type ${type}`)
  }

  /** Converts a value to the type of a parameter. */
  #convert(value: unknown, type: GoType): unknown {
    if (type === 'reflect.Value' || type === 'interface {}') return value
    if (value === undefined) {
      if (canBeNil(type)) return null
      return this.#fail(`invalid value; expected ${type}`)
    }
    if (value instanceof NamedInteger && type === 'string') return value.text
    const actual = typeName(value)
    if (isAssignable(actual, type) && (value !== null || actual === type)) return value
    return this.#fail(`wrong type for value; expected ${type}; got ${actual}`)
  }
}

/** For printing, a pointer to a struct is the struct itself. */
function pointedTo(value: StructValue): StructValue {
  return value.pointer ? new StructValue(value.fields, value.goType, { methods: value.methods }) : value
}

/** The result for a question, such as that of a query. */
export type Answer = Readonly<{ kind: 'ok'; value: unknown } | { kind: 'failed'; message: string }>

function methodOf(value: unknown, name: string): Method<unknown> | null {
  let methods: Readonly<Record<string, Method<never>>>
  if (value instanceof TimeValue) methods = timeMethods
  else if (value instanceof DurationValue) methods = durationMethods
  else if (value instanceof PrintedValue) methods = { String: { params: [], call: () => value.text } }
  else if (value instanceof MapValue || value instanceof ListValue || value instanceof StructValue)
    methods = value.methods
  else return null
  return Object.hasOwn(methods, name) ? (methods[name] as Method<unknown>) : null
}

/** The declared type of a field. For an interface, the type of its content is not visible. */
function fieldType(holder: unknown, name: string, value: unknown): GoType {
  if (holder instanceof StructValue && holder.interfaceFields.has(name)) return 'interface {}'
  if (holder instanceof MapValue && holder.missing === null) return 'interface {}'
  return typeName(value)
}
