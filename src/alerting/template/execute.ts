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
import { builtins, failCall } from './builtins.ts'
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

/** The remaining steps and time, for all executions of one expansion. */
export type Budget = { steps: number; readonly isOutOfTime: () => boolean }
/** A power of two. */
const stepsPerClockRead = 1_024

/** For html/template: the functions that escape the output of each action. Empty for text templates. */
export type Filters = ReadonlyMap<Statement, readonly ((value: unknown) => unknown)[]>

/** Means that the command gets no value from the pipeline. */
const noFinal = Symbol('missing')
/** The operands of a call without arguments. All other lists of operands begin with the function itself. */
const noOperands: readonly Operand[] = []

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
  /** The stack of variables: their names here, and their values at the same indexes of `#variableValues`. */
  #variableNames: string[] = []
  #variableValues: unknown[] = []
  #depth = 0
  /** Joined at the end, because a string that grew piece by piece takes several times the memory of its text. */
  #output = { parts: [] as string[], length: 0 }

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
    return this.#output.parts.join('')
  }

  /** Runs a body for a template function, such as `tmpl`. Its errors become errors of that function. */
  #executeNamed(name: string, data: unknown): string {
    const body = this.#bodies.get(name)
    if (body === undefined) throw new FunctionError(`html/template: ${quote(name)} is undefined`)
    const saved = {
      body: this.#body,
      node: this.#node,
      names: this.#variableNames,
      values: this.#variableValues,
      depth: this.#depth,
      out: this.#output,
    }
    this.#body = body
    this.#output = { parts: [], length: 0 }
    try {
      this.#enter(body, data)
      return this.#output.parts.join('')
    } catch (thrown) {
      if (thrown instanceof ExecutionError) throw new FunctionError(thrown.message)
      throw thrown
    } finally {
      this.#body = saved.body
      this.#node = saved.node
      this.#variableNames = saved.names
      this.#variableValues = saved.values
      this.#depth = saved.depth
      this.#output = saved.out
    }
  }

  /** Starts a body, which has no variables except `$`. */
  #enter(body: TemplateBody, data: unknown): void {
    this.#body = body
    this.#variableNames = ['$']
    this.#variableValues = [data]
    this.#descend()
    this.#walkList(data, body.root)
    this.#depth--
  }

  /** Counts one level of nesting. The caller decrements `#depth` when it leaves that level. */
  #descend(): void {
    this.#depth++
    if (this.#depth > this.#limits.depthMax) this.#fail(`exceeded maximum template depth (${this.#limits.depthMax})`)
  }

  #failOnName(message: string): never {
    this.hasUnknownName = true
    this.#fail(message)
  }

  #fail(message: string): never {
    if (this.#node === null) throw new ExecutionError(`template: ${this.#body.name}: ${message}`)
    const position = locate(this.#body.source, this.#node.from)
    const activity = `executing ${quote(this.#body.name)} at <${printNode(this.#node)}>`
    throw new ExecutionError(`template: ${position}: ${activity}: ${message}`)
  }

  #countStep(): void {
    this.#budget.steps--
    if (this.#budget.steps < 0) this.#fail('exceeded the number of steps an expansion may take')
    const readsClock = (this.#budget.steps & (stepsPerClockRead - 1)) === 0
    if (readsClock && this.#budget.isOutOfTime()) this.#fail('expansion took too long')
  }

  #write(text: string): void {
    if (this.#output.length + text.length > this.#limits.outputMax) {
      this.isTooLong = true
      this.#fail(`output exceeds ${this.#limits.outputMax} characters`)
    }
    this.#output.parts.push(text)
    this.#output.length += text.length
    if (this.#output.length > (this.#limits.outputWanted ?? Infinity)) throw new EnoughOutput()
  }

  // Statements

  #walkList(dot: unknown, list: List): Ending {
    this.#descend()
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
    this.#countStep()
    switch (statement.kind) {
      case 'text':
        this.#write(statement.text)
        return 'end'
      case 'action': {
        const value = this.#evalPipe(dot, statement.pipe)
        if (statement.pipe.declared.length === 0) this.#print(statement, value)
        return 'end'
      }
      case 'if':
      case 'with': {
        const outerHeight = this.#variableNames.length
        const value = this.#evalPipe(dot, statement.pipe)
        let ending: Ending = 'end'
        if (isTrue(value)) ending = this.#walkList(statement.kind === 'with' ? value : dot, statement.list)
        else if (statement.otherwise !== null) ending = this.#walkList(dot, statement.otherwise)
        this.#popVariables(outerHeight)
        return ending
      }
      case 'range':
        return this.#walkRange(dot, statement)
      case 'template':
        this.#walkTemplate(dot, statement)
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
      if (shown instanceof StructValue) shown = pointedTo(shown)
      text = shown === undefined ? '<no value>' : printValue(shown)
    } catch (thrown) {
      if (thrown instanceof FunctionError) this.#fail(thrown.message)
      throw thrown
    }
    this.#write(text)
  }

  #printForMessage(value: unknown): string {
    try {
      return printValue(value)
    } catch (thrown) {
      if (thrown instanceof FunctionError) return typeName(value)
      throw thrown
    }
  }

  /** Pops the variables that were declared since the stack had this height. */
  #popVariables(height: number): void {
    this.#variableNames.length = height
    this.#variableValues.length = height
  }

  #walkRange(dot: unknown, statement: RangeStatement): Ending {
    const outerHeight = this.#variableNames.length
    const value = this.#evalPipe(dot, statement.pipe)
    const loopHeight = this.#variableNames.length
    /** Returns false to end the loop. */
    const iterate = (key: unknown, element: unknown): boolean => {
      this.#countStep()
      this.#setLoopVariables(statement.pipe, loopHeight, key, element)
      const ending = this.#walkList(element, statement.list)
      this.#popVariables(loopHeight)
      return ending !== 'break'
    }

    let isEmpty = false
    const count = integerOf(value)
    if (count !== null) {
      if (statement.pipe.declared.length > 1)
        this.#fail(`can't use ${printValue(value)} to iterate over more than one variable`)
      isEmpty = count <= 0n
      for (let i = 0n; i < count; i++) if (!iterate(undefined, i)) break
    } else if (value instanceof ListValue) {
      isEmpty = value.items.length === 0
      let i = 0n
      // Callers mark items as omitted to shorten the output without changing the length of the list
      for (const item of value.items) {
        if (item instanceof OmittedValue) continue
        if (!iterate(i, item)) break
        i++
      }
    } else if (value instanceof MapValue) {
      isEmpty = value.entries.size === 0
      for (const key of sortedKeys(value)) if (!iterate(key, value.entries.get(key))) break
    } else if (value === undefined) isEmpty = true
    else this.#fail(`range can't iterate over ${this.#printForMessage(value)}`)

    const ending = isEmpty && statement.otherwise !== null ? this.#walkList(dot, statement.otherwise) : 'end'
    this.#popVariables(outerHeight)
    return ending
  }

  /** A loop has no variables, or `$element`, or `$key, $element`. */
  #setLoopVariables({ declared, isAssignment }: Pipe, loopHeight: number, key: unknown, element: unknown): void {
    if (declared.length === 0) return
    const hasKey = declared.length > 1
    if (isAssignment) {
      if (hasKey) this.#assign(declared[0]!.name, key)
      this.#assign(declared.at(-1)!.name, element)
    } else {
      // The pipeline has pushed the variables, so they are the last ones below `loopHeight`
      if (hasKey) this.#variableValues[loopHeight - 2] = key
      this.#variableValues[loopHeight - 1] = element
    }
  }

  #walkTemplate(dot: unknown, statement: Statement & { kind: 'template' }): void {
    const body = this.#bodies.get(statement.name)
    if (body === undefined) this.#failOnName(`template ${quote(statement.name)} not defined`)
    const data = statement.pipe === null ? undefined : this.#evalPipe(dot, statement.pipe)
    const saved = { body: this.#body, node: this.#node, names: this.#variableNames, values: this.#variableValues }
    if (this.#depth >= this.#limits.depthMax) {
      this.#node = statement
      this.#fail(`exceeded maximum template depth (${this.#limits.depthMax})`)
    }
    this.#enter(body, data)
    this.#body = saved.body
    this.#node = saved.node
    this.#variableNames = saved.names
    this.#variableValues = saved.values
  }

  // Variables

  #lookUp(name: string): unknown {
    const index = this.#variableNames.lastIndexOf(name)
    if (index === -1) this.#fail(`undefined variable: ${name}`)
    return this.#variableValues[index]
  }

  #assign(name: string, value: unknown): void {
    const index = this.#variableNames.lastIndexOf(name)
    if (index === -1) this.#fail(`undefined variable: ${name}`)
    this.#variableValues[index] = value
  }

  // Pipelines

  #evalPipe(dot: unknown, pipe: Pipe): unknown {
    this.#node = pipe
    let value: unknown = noFinal
    for (const command of pipe.commands) value = withoutInterface(this.#evalCommand(dot, command, value))
    for (const { name } of pipe.declared) {
      if (pipe.isAssignment) this.#assign(name, value)
      else {
        this.#variableNames.push(name)
        this.#variableValues.push(value)
      }
    }
    return value
  }

  /** @param final result of the previous command in the pipeline. */
  #evalCommand(dot: unknown, command: Command, final: unknown): unknown {
    this.#countStep()
    const first = command.args[0]
    switch (first.kind) {
      case 'field':
        this.#node = first
        return this.#evalFields(dot, dot, first, first.fields, command.args, final)
      case 'chain':
        return this.#evalChain(dot, first, command.args, final)
      case 'identifier':
        return this.#evalFunction(dot, first, command, command.args, final)
      case 'pipe':
        this.#refuseArguments(command.args, final)
        return this.#evalNestedPipe(dot, first)
      case 'variable':
        return this.#evalVariable(dot, first, command.args, final)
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
        return this.#evalConstant(first)
    }
  }

  #evalNestedPipe(dot: unknown, pipe: Pipe): unknown {
    this.#descend()
    const value = this.#evalPipe(dot, pipe)
    this.#depth--
    return value
  }

  #refuseArguments(args: readonly Operand[], final: unknown): void {
    if (hasArguments(args, final)) this.#fail(`can't give argument to non-function ${printNode(args[0]!)}`)
  }

  /** The value of a number whose type is not given by its use. The type depends on how the number is written. */
  #evalConstant(node: NumberConstant): unknown {
    this.#node = node
    if (node.isComplex) return this.#fail(`complex numbers are not supported: ${node.text}`)
    if (isWrittenAsFloat(node.text) && node.float !== undefined) return node.float
    if (node.int !== undefined) return node.int
    return this.#fail(`${node.text} overflows int`)
  }

  #evalVariable(dot: unknown, node: Variable, args: readonly Operand[], final: unknown): unknown {
    this.#node = node
    const value = this.#lookUp(node.name)
    if (node.fields.length > 0) return this.#evalFields(dot, value, node, node.fields, args, final)
    if (hasArguments(args, final)) this.#fail(`can't give argument to non-function ${printNode(args[0] ?? node)}`)
    return value
  }

  #evalChain(dot: unknown, node: Operand & { kind: 'chain' }, args: readonly Operand[], final: unknown): unknown {
    this.#node = node
    if (node.operand.kind === 'nil') this.#fail(`indirection through explicit nil in ${printNode(node)}`)
    const value = this.#evalArgument(dot, 'interface {}', node.operand)
    return this.#evalFields(dot, value === null ? undefined : value, node, node.fields, args, final)
  }

  #evalFields(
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
      // Only the last field gets the arguments
      const isLast = i === fields.length - 1
      const holder = value
      value = this.#evalField(dot, fields[i]!, node, isLast ? args : noOperands, isLast ? final : noFinal, value, type)
      type = fieldType(holder, fields[i]!, value)
    }
    return value
  }

  #evalField(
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
        call: (values) => method.call(receiver, values),
      }
      return this.#invoke(dot, bound, { isBuiltin: false }, node, name, args, final)
    }

    if ((receiver instanceof StructValue || receiver instanceof PrintedValue) && receiver.fields.has(name)) {
      if (hasArguments(args, final)) this.#fail(`${name} has arguments but cannot be invoked as function`)
      return receiver.fields.get(name)
    }
    if (receiver instanceof MapValue) {
      if (hasArguments(args, final)) this.#fail(`${name} is not a method but has arguments`)
      return receiver.entries.has(name) ? receiver.entries.get(name) : receiver.missing
    }
    return this.#failOnName(`can't evaluate field ${name} in type ${type}`)
  }

  // Calls

  #evalFunction(
    dot: unknown,
    node: Operand & { kind: 'identifier' },
    callNode: Node,
    args: readonly Operand[],
    final: unknown,
  ): unknown {
    this.#node = node
    const custom = this.#functions.get(node.name)
    const fn = custom ?? builtins.get(node.name)
    if (fn === undefined) return this.#fail(`${quote(node.name)} is not a defined function`)
    const isBuiltin = custom === undefined
    return this.#invoke(dot, fn as TemplateFunction<E>, { isBuiltin }, callNode, node.name, args, final)
  }

  /** @param operands the function, then its arguments. Empty for a call without arguments. */
  #invoke(
    dot: unknown,
    fn: TemplateFunction<E>,
    { isBuiltin }: Readonly<{ isBuiltin: boolean }>,
    callNode: Node,
    name: string,
    operands: readonly Operand[],
    final: unknown,
  ): unknown {
    const args = operands.length === 0 ? operands : operands.slice(1)
    const { params } = fn
    const count = args.length + (final === noFinal ? 0 : 1)
    const fixedCount = fn.variadic === true ? params.length - 1 : params.length
    if (fn.variadic === true && count < fixedCount)
      this.#fail(`wrong number of args for ${name}: want at least ${fixedCount} got ${args.length}`)
    if (fn.variadic !== true && count !== fixedCount)
      this.#fail(`wrong number of args for ${name}: want ${fixedCount} got ${count}`)
    const lastParam = params.at(-1) ?? 'interface {}'

    // `and` and `or` evaluate their arguments only as far as needed
    if (isBuiltin && (name === 'and' || name === 'or')) {
      let value: unknown
      for (const arg of args) {
        value = this.#evalArgument(dot, lastParam, arg)
        // `or` stops at the first true argument, and `and` at the first false one
        if (isTrue(value) === (name === 'or')) return value
      }
      return final === noFinal ? value : this.#convert(final, lastParam)
    }

    const paramType = (index: number): GoType => (index < fixedCount ? params[index]! : lastParam)
    const values: unknown[] = args.map((arg, i) => this.#evalArgument(dot, paramType(i), arg))
    if (final !== noFinal) values.push(this.#convert(final, paramType(args.length)))

    let result: unknown
    try {
      // `call` always fails, because the data of templates has no functions
      if (isBuiltin && name === 'call') failCall(args.length === 0 ? typeName(final) : printNode(args[0]!), values[0])
      result = fn.call(values, this.#context)
    } catch (thrown) {
      if (!(thrown instanceof FunctionError)) throw thrown
      this.#node = callNode
      return this.#fail(`error calling ${name}: ${thrown.message}`)
    }

    const text = stringOf(result)
    const { resultMax = textMax } = this.#limits
    if (text !== null && text.length > resultMax) {
      this.#node = callNode
      this.#fail(`error calling ${name}: result of ${text.length} characters is over the limit of ${resultMax}`)
    }
    return result
  }

  #evalArgument(dot: unknown, type: GoType, node: Operand): unknown {
    this.#node = node
    switch (node.kind) {
      case 'dot':
        return this.#convert(dot, type)
      case 'nil':
        // Parameters of type reflect.Value get no value, others a nil of their type
        if (canBeNil(type)) return type === 'reflect.Value' ? undefined : null
        return this.#fail(`cannot assign nil to ${type}`)
      case 'field':
        return this.#convert(this.#evalFields(dot, dot, node, node.fields, noOperands, noFinal), type)
      case 'variable':
        return this.#convert(this.#evalVariable(dot, node, noOperands, noFinal), type)
      case 'pipe':
        return this.#convert(this.#evalNestedPipe(dot, node), type)
      case 'identifier':
        return this.#convert(this.#evalFunction(dot, node, node, noOperands, noFinal), type)
      case 'chain':
        return this.#convert(this.#evalChain(dot, node, noOperands, noFinal), type)
    }

    // What remains is a literal
    switch (type) {
      case 'string':
        return node.kind === 'string' ? node.value : this.#fail(`expected string; found ${printNode(node)}`)
      case 'bool':
        return node.kind === 'bool' ? node.value : this.#fail(`expected bool; found ${printNode(node)}`)
      case 'int':
      case 'time.Duration': {
        const integer = node.kind === 'number' ? node.int : undefined
        if (integer === undefined) return this.#fail(`expected integer; found ${printNode(node)}`)
        return type === 'int' ? integer : new DurationValue(integer)
      }
      case 'float64':
        return node.kind === 'number' && node.float !== undefined
          ? node.float
          : this.#fail(`expected float; found ${printNode(node)}`)
      case 'interface {}':
      case 'reflect.Value':
        return node.kind === 'number' ? this.#evalConstant(node) : node.value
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

/** Whether a command has arguments after its first operand, or gets one from the pipeline. */
const hasArguments = (operands: readonly Operand[], final: unknown): boolean => operands.length > 1 || final !== noFinal

/** In a character such as `'e'`, or in a hexadecimal integer, the letter is no exponent. */
function isWrittenAsFloat(text: string): boolean {
  return /[.eEpP]/.test(text) && !text.startsWith("'") && !/^0[xX][^pP]*$/.test(text)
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
