// The release check runs this on the oldest and the newest Node, because the mechanism depends on V8's internals.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, it } from 'vitest'
import { root } from '../../support/server.ts'

const collections = 10

/** Whether a function that was optimized for a class without instances is still optimized after the collections. */
function staysOptimized(keptClasses) {
  const module = pathToFileURL(join(root, 'src/core/ports/node/garbage/keep-compiled-code.ts'))
  const heapFlags = pathToFileURL(join(root, 'src/core/ports/node/heap-flags.js'))
  const program = `
    import { setHeapFlags } from '${heapFlags.href}'
    import { keepingCompiledCode } from '${module.href}'
    setHeapFlags()
    class Point { constructor(x) { this.x = x } }
    const read = (point) => point.x
    function optimize() {
      ;%PrepareFunctionForOptimization(read)
      read(new Point(1))
      read(new Point(2))
      ;%OptimizeFunctionOnNextCall(read)
      read(new Point(3))
    }
    optimize()
    for (let i = 0; i < ${collections}; i++) {
      await new Promise(setImmediate)
      keepingCompiledCode(() => gc(), ${keptClasses})
      read(new Point(1))
    }
    console.log(%ActiveTierIsTurbofan(read))`
  const flags = ['--allow-natives-syntax', '--expose-gc', '--no-warnings', '--input-type=module']
  return JSON.parse(execFileSync(process.execPath, [...flags, '--eval', program], { encoding: 'utf8' }))
}

it('keeps the code of listed classes', () => expect(staysOptimized('[Point]')).toBe(true))

it('is still needed: V8 discards the code of other classes', () => expect(staysOptimized('[]')).toBe(false))

it("lists the engine's classes in the bundle of the storage worker", () => {
  const bundle = readFileSync(join(root, 'dist/cli/worker.cjs'), 'latin1')
  const [, list] = /bundledClasses=.*?\[([\w$,]{100,})\]/.exec(bundle)
  expect(list.split(',')).toEqual(expect.arrayContaining(['Head', 'MemoryAccount']))
})
