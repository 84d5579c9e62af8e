// Finds the mutants of a source file, and rewrites the file so that each of them can be switched on while the program
// runs.
//
//   if (a < b) await save()     becomes     if ($m.condition(0, 1, $m.binary(2, '<', a, b))) $m.removed(3) || ...
//
// `$m` is in switches.ts. An `await` whose value is used is not mutated, because the type check notices its removal.
import { parseAst } from 'rolldown/parseAst'
import { otherOperator } from './switches.ts'

export type Mutant = Readonly<{ id: number; path: string; line: number; kind: string; change: string }>

const syncCall = /^sync(Now|Directory|Names)?$/
const fenceCheck = /fence|supersede|incarnation|epoch/i
/** Changes to assertions and to the arguments of log lines have no effect on a correct program's results. */
const ignoredCall = /^assert\w*$|(^|[.#])logger\??\.\w+$/
/** In such a file, the assertions are the behaviour: they reject what other nodes have written. */
const invariantsFile = /invariants\.ts$/
const comparisons = ['<', '<=', '>', '>=', '===', '!==']

const isNode = (value) => typeof value?.type === 'string'
const isType = ({ type }) => type.startsWith('TS') && !type.endsWith('Expression')
const isFunction = ({ type }) => type.includes('Function') || type === 'PropertyDefinition'
const isText = (node) => node.type === 'TemplateLiteral' || typeof node.value === 'string'
const nameOf = (call) => call.callee.property?.name ?? call.callee.name ?? ''

/**
 * @param register gets each mutant, and returns its id, or -1 to leave the mutant out.
 * @returns the rewritten text, with the same line numbers.
 */
export function instrument(path: string, text: string, register: (mutant: Omit<Mutant, 'id'>) => number): string {
  const textOf = (node) => text.slice(node.start, node.end)
  const mutant = (node, kind, change) =>
    register({
      path,
      line: text.slice(0, node.start).split('\n').length,
      kind,
      change: `${change}: ${textOf(node).replace(/\s+/g, ' ').slice(0, 90)}`,
    })

  /** Forces a condition to each of the given values. */
  function condition(node, code, values) {
    const kind = fenceCheck.test(textOf(node)) && node.type !== 'LogicalExpression' ? 'fence' : 'condition'
    const [whenTrue, whenFalse] = [true, false].map((value) =>
      values.includes(value) ? mutant(node, kind, `always ${value}`) : -1,
    )
    return whenTrue < 0 && whenFalse < 0 ? code : `$m.condition(${whenTrue}, ${whenFalse}, (${code}))`
  }

  function forcedValues(node, parent) {
    if (typeof node.value === 'boolean') return parent.type === 'BinaryExpression' ? [] : [!node.value]
    if (parent.test === node) return /^(If|Conditional)/.test(parent.type) ? [true, false] : [false]
    if (parent.type === 'LogicalExpression' && parent.operator !== '??')
      return node.operator === parent.operator ? [] : [parent.operator === '&&']
    return comparisons.includes(node.operator) ? [true, false] : []
  }

  function mutate(node, parent, code, partsOf) {
    const wrap = (kind, change, wrapped) => {
      const id = mutant(node, kind, change)
      if (id >= 0) code = wrapped(id)
    }
    const isStatement = parent.type === 'ExpressionStatement'
    const call = node.type === 'CallExpression' ? nameOf(node) : ''
    if (node.type === 'BinaryExpression' && node.operator in otherOperator && !isText(node.left) && !isText(node.right))
      wrap('operator', `${otherOperator[node.operator]} for ${node.operator}`, (id) => `$m.binary(${id}, '${node.operator}', ${partsOf(node.operator).join(',')})`) // prettier-ignore
    if (/^Math\.(min|max)$/.test(textOf(node)) && parent.callee === node)
      wrap('operator', 'the opposite of', (id) => `$m.extreme(${id}, '${node.property.name}')`)
    if (
      parent.type === 'CallExpression' &&
      /^(slice|splice|subarray)$/.test(nameOf(parent)) &&
      parent.arguments.slice(0, 2).includes(node)
    )
      wrap('index', `one more in ${nameOf(parent)}`, (id) => `$m.index(${id}, ${code})`)
    if (node.type === 'AwaitExpression' && isStatement)
      wrap('await', 'not awaited', (id) => `($m.dropped(${id}, ${code.slice('await'.length)}) || (await $m.promise))`)
    const isSync = (one) => one.type === 'CallExpression' && syncCall.test(nameOf(one))
    if (syncCall.test(call)) wrap('sync', 'removed', (id) => `($m.removed(${id}) ? Promise.resolve() : ${code})`)
    else if (isStatement && node.callee?.type !== 'Super' && !isSync(node.argument ?? node))
      wrap(/fence/i.test(call) ? 'fence' : 'statement', 'removed', (id) => `$m.removed(${id}) || (${code})`)
    code = condition(node, code, forcedValues(node, parent))
    // Without semicolons, a statement that begins with a bracket would continue the line before
    return isStatement && code !== textOf(node) ? `0, ${code}` : code
  }

  function visit(node, parent, isInFunction) {
    const call = node.type === 'ChainExpression' ? node.expression : node
    const isIgnored =
      call.type === 'CallExpression' && ignoredCall.test(textOf(call.callee)) && !invariantsFile.test(path)
    if (isType(node) || isIgnored) return textOf(node)
    const children = Object.values(node)
      .flat()
      .filter(isNode)
      .sort((a, b) => a.start - b.start || b.end - a.end)
    const pieces = []
    let at = node.start
    for (const child of children) {
      // The key and the value of a shorthand property are the same text
      if (child.start < at) continue
      pieces.push(text.slice(at, child.start), visit(child, node, isInFunction || isFunction(node)))
      at = child.end
    }
    pieces.push(text.slice(at, node.end))
    const partsOf = (operator) => {
      const gap = pieces[2].indexOf(operator)
      return [
        pieces[0] + pieces[1] + pieces[2].slice(0, gap),
        pieces[2].slice(gap + operator.length) + pieces[3] + pieces[4],
      ]
    }
    // Code outside of functions has run before a mutant can be switched on
    return isInFunction ? mutate(node, parent, pieces.join(''), partsOf) : pieces.join('')
  }

  return visit({ ...parseAst(text, { lang: 'ts' }), start: 0, end: text.length }, null, false)
}
