// A spread into a call puts every item on the call stack, which overflows at some 100,000 items. Use `appendAll`,
// `smallest` and `largest` of src/core/base, or pass the array itself.
import { parseAst } from 'rolldown/parseAst'
import { expect, it } from 'vitest'
import { sourceFiles } from './source.ts'

/** Built-in functions that take any number of arguments. */
const variadic =
  /^(Math\.\w+|Object\.assign|String\.from\w+|\w*Array(\.of)?|h)$|\.(push|unshift|splice|toSpliced|concat|append|call)$/

/** Calls whose number of arguments does not depend on data, each with its bound. */
const bounded = {
  'protocols/exposition/numbers.ts: String.fromCharCode.apply': 'at most 64 bytes',
  'src/core/ports/node/garbage/keep-compiled-code.ts: collectWithArguments': 'the classes of the program',
  'src/storage/tsdb/block/cursor.ts: String.fromCharCode.apply': 'at most 32 bytes',
}

/** The callees in a file that may get a list of any length as their arguments. */
function spreadCalls(path: string, text: string): string[] {
  const found: string[] = []
  const visit = (node: unknown): void => {
    if (typeof node !== 'object' || node === null) return
    for (const child of Object.values(node)) visit(child)
    const call = node as {
      type?: string
      callee: { start: number; end: number }
      arguments: { type: string; start: number; end: number }[]
    }
    if (call.type !== 'CallExpression' && call.type !== 'NewExpression') return
    const callee = text.slice(call.callee.start, call.callee.end)
    const given = call.arguments.map(({ start, end }) => text.slice(start, end))
    const spreads = given.filter((argument) => argument.startsWith('...'))
    // The type checker allows only tuples for a function without rest parameters, and our own rest parameters are for
    // short lists
    const isList = (spread: string) =>
      variadic.test(callee) || /\.(map|flatMap|filter|values|keys|split|from)\(/.test(spread)
    const isApply =
      callee.endsWith('.apply') &&
      (callee === 'Reflect.apply' || ['null', 'undefined'].includes(given[0]!) || variadic.test(callee.slice(0, -6)))
    if (isApply || spreads.some(isList)) found.push(`${path}: ${callee}`)
  }
  visit(parseAst(text, { lang: path.endsWith('.tsx') ? 'tsx' : 'ts' }))
  return found
}

it.each([
  ['Math.min(0, ...times)', 1],
  ['all.get(key)!.push(...found)', 1],
  ['Float64Array.of(0, ...times)', 1],
  ['Array.prototype.push.apply(all, found)', 1],
  ['report(...problems.map(print))', 1],
  ['all.push([...found], { ...one })', 0],
  ['bucket.get(...parameters)', 0],
  ['manager.apply(options, labels)', 0],
])('%s has %i unbounded calls', (code, count) => {
  expect(spreadCalls('a.ts', code)).toHaveLength(count)
})

it('no list of unbounded length is spread into a call', () => {
  const files = sourceFiles().filter(
    ({ path, text }) => !path.startsWith('test/') && /[(,]\s*\.\.\.|\.apply\(/.test(text),
  )
  expect(files.length).toBeGreaterThan(100)
  expect(files.flatMap(({ path, text }) => spreadCalls(path, text)).sort()).toEqual(Object.keys(bounded).sort())
})
