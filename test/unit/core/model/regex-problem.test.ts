import * as fc from 'fast-check'
import { RE2JS } from 're2js'
import { expect, it, vi } from 'vitest'
import { compileRegex, regexProblem } from '../../../../src/core/model/regex.ts'

it.each(['.*', '.+', '.?x', 'node-1:9100', 'a b', '', 'x.y..*z'])(
  'finds nothing wrong with %j, as compiling does',
  (source) => {
    expect(regexProblem(source, { anchored: true })).toBeNull()
    expect(() => compileRegex(source, { anchored: true }).test('')).not.toThrow()
  },
)

it.each(['.**', 'a**', '*', '.{1001}', '(', '[', '\\'])('finds what is wrong with a pattern', (source) => {
  expect(regexProblem(source)).toMatch(/^error parsing regexp: /)
})

it('accepts without compiling only what compiles', async () => {
  const part = fc.constantFrom(...Array.from('a;-.*+?|()()\\'), '\\d', '\\.', '(?', ':')
  const check = (parts: string[]): void => {
    const source = parts.join('')
    if (regexProblem(source) === null) expect(() => RE2JS.compile(source)).not.toThrow()
  }
  await fc.assert(fc.property(fc.array(part, { maxLength: 7 }), check), { numRuns: 3_000, seed: 1 })
})

it('compiles a usual pattern only when it is used, and once', () => {
  const compile = vi.spyOn(RE2JS, 'compile')
  const source = '(service-1|other\\.\\d+);(.*)'
  const regexes = [compileRegex(source), compileRegex(source)]
  expect([regexProblem(source), compile.mock.calls.length]).toEqual([null, 0])
  expect(regexes.map((regex) => regex.match('other.12;x')?.groups[2])).toEqual(['x', 'x'])
  expect(compile).toHaveBeenCalledOnce()
  compile.mockRestore()
})
