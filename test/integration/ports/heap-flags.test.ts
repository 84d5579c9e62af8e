// V8 accepts stored code only if all flags are as when it was compiled, and cannot report a flag's default. So the
// program names the defaults, and these tests fail when a version of Node changes or removes one.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, it } from 'vitest'
import { root } from '../../support/server.ts'

const urlOf = (path) => pathToFileURL(join(root, path)).href

/** Runs a script in a process of its own, where `tag()` is V8's hash of all flags. Returns what it prints, as JSON. */
function run(script, nodeOptions = '') {
  const program = `
    import { cachedDataVersionTag as tag } from 'node:v8'
    import * as flags from '${urlOf('src/core/ports/node/heap-flags.js')}'
    ${script}`
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], {
    encoding: 'utf8',
    env: { ...process.env, NODE_OPTIONS: nodeOptions },
  })
  // V8 complains here of flags that it does not know
  expect(stderr).toBe('')
  return JSON.parse(stdout)
}

const defaultTag = run('console.log(tag())')

it.each([
  ['a server', 'flags.setThreadFlags(); flags.setHeapFlags()'],
  ['a server with little memory', 'flags.setHeapFlags(); flags.setSmallHeapFlags()'],
  ['an Alertmanager', 'flags.setLightFlags(); flags.setSmallHeapFlags()'],
])("%s stores its code with V8's default flags, and then has its own again", (_, setFlags) => {
  const [before, during, after] = run(`${setFlags}; console.log([tag(), flags.withoutHeapFlags(tag), tag()])`)
  expect(before).not.toBe(defaultTag)
  expect([during, after]).toEqual([defaultTag, before])
})

it("a server has V8's default flags after it has sized its young space", () => {
  const script = `
    import { applyMemorySettings } from '${urlOf('src/cli/allocator.js')}'
    applyMemorySettings()
    console.log(tag())`
  expect(run(script, '--max-semi-space-size=4')).toBe(defaultTag)
})
