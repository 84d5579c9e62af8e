// The syntax tree of a Go text/template. `from` is the UTF-16 offset of a node in the source; Go's messages count from
// there.
import { utf8Length } from '../../core/base/bytes.ts'
import { quote } from '../../core/model/labels.ts'

/** A parsed text. Error messages begin with its name. */
export type TemplateSource = Readonly<{ name: string; text: string }>

/** A body with a name: the text itself, or a `define` or `block` in it. */
export type TemplateBody = Readonly<{ name: string; source: TemplateSource; root: List }>

export type List = Readonly<{ kind: 'list'; from: number; nodes: readonly Statement[] }>

export type Statement =
  | Readonly<{ kind: 'text'; from: number; text: string }>
  | Readonly<{ kind: 'action'; from: number; pipe: Pipe }>
  | Readonly<{ kind: 'if' | 'with'; from: number; pipe: Pipe; list: List; otherwise: List | null }>
  | RangeStatement
  | Readonly<{ kind: 'template'; from: number; name: string; pipe: Pipe | null }>
  | Readonly<{ kind: 'break' | 'continue'; from: number }>

export type RangeStatement = Readonly<{ kind: 'range'; from: number; pipe: Pipe; list: List; otherwise: List | null }>

/** `$a, $b := command | command`. */
export type Pipe = Readonly<{
  kind: 'pipe'
  from: number
  declared: readonly Variable[]
  /** True for `=`, which assigns to existing variables, and false for `:=`. */
  isAssignment: boolean
  commands: readonly Command[]
}>
export type Command = Readonly<{ kind: 'command'; from: number; args: readonly [Operand, ...Operand[]] }>
/** `name` includes the dollar sign. */
export type Variable = Readonly<{ kind: 'variable'; from: number; name: string; fields: readonly string[] }>

/** `field` is `.A.B`, `chain` is `(pipeline).A.B`, and `identifier` is the name of a function. */
export type Operand =
  | Pipe
  | Variable
  | Readonly<{ kind: 'identifier'; from: number; name: string }>
  | Readonly<{ kind: 'dot' | 'nil'; from: number }>
  | Readonly<{ kind: 'field'; from: number; fields: readonly string[] }>
  | Readonly<{ kind: 'chain'; from: number; operand: Operand; fields: readonly string[] }>
  | Readonly<{ kind: 'bool'; from: number; value: boolean }>
  | NumberConstant
  | Readonly<{ kind: 'string'; from: number; quoted: string; value: string }>

/** An untyped constant, whose type depends on its use. It lacks `int` or `float` if it cannot have that type. */
export type NumberConstant = Readonly<{
  kind: 'number'
  from: number
  text: string
  int?: bigint
  float?: number
  isComplex: boolean
}>

export type Node = Statement | List | Pipe | Command | Operand

/** Prints a node as in Go's `at <…>`. */
export function printNode(node: Node): string {
  switch (node.kind) {
    case 'list':
      return node.nodes.map(printNode).join('')
    case 'text':
      return node.text
    case 'action':
      return `{{${printNode(node.pipe)}}}`
    case 'if':
    case 'with':
    case 'range': {
      const elsePart = node.otherwise === null ? '' : `{{else}}${printNode(node.otherwise)}`
      return `{{${node.kind} ${printNode(node.pipe)}}}${printNode(node.list)}${elsePart}{{end}}`
    }
    case 'template': {
      const argument = node.pipe === null ? '' : ` ${printNode(node.pipe)}`
      return `{{template ${quote(node.name)}${argument}}}`
    }
    case 'break':
    case 'continue':
      return `{{${node.kind}}}`
    case 'pipe': {
      const commands = node.commands.map(printNode).join(' | ')
      if (node.declared.length === 0) return commands
      const operator = node.isAssignment ? '=' : ':='
      return `${node.declared.map(printNode).join(', ')} ${operator} ${commands}`
    }
    case 'command':
      return node.args.map(printParenthesised).join(' ')
    case 'variable':
      return [node.name, ...node.fields].join('.')
    case 'identifier':
      return node.name
    case 'dot':
      return '.'
    case 'nil':
      return 'nil'
    case 'field':
      return node.fields.map((field) => `.${field}`).join('')
    case 'chain':
      return `${printParenthesised(node.operand)}${node.fields.map((field) => `.${field}`).join('')}`
    case 'bool':
      return String(node.value)
    case 'number':
      return node.text
    case 'string':
      return node.quoted
  }
}

function printParenthesised(node: Operand): string {
  return node.kind === 'pipe' ? `(${printNode(node)})` : printNode(node)
}

/** `name:line:column` of an offset. As in Go, lines begin at 1, and columns are bytes from 0. */
export function locate(source: TemplateSource, from: number): string {
  const before = source.text.slice(0, from)
  const lineStart = before.lastIndexOf('\n') + 1
  return `${source.name}:${lineOf(source.text, from)}:${utf8Length(before.slice(lineStart))}`
}

export function lineOf(text: string, offset: number): number {
  let line = 1
  let newline = text.indexOf('\n')
  while (newline !== -1 && newline < offset) {
    line++
    newline = text.indexOf('\n', newline + 1)
  }
  return line
}

/** Whether a body has only white space and definitions. Such a body does not replace another one with its name. */
export function isEmptyBody(list: List): boolean {
  return list.nodes.every((node) => node.kind === 'text' && node.text.trim() === '')
}
