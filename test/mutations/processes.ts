// Starts runner.ts in Vitest, and starts it again when a mutant has crashed or blocked it.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { root } from '../tidy/source.ts'
import type { Job, JournalEntry } from './runner.ts'

export type Program = Pick<Job, 'sources' | 'mutants'>
export type Test = Extract<JournalEntry, { kind: 'reached' }>

/** A process that writes nothing to its journal for this long is blocked. */
const silentMsMax = 180_000
const running = new Set<() => void>()
process.on('exit', () => running.forEach((kill) => kill()))
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))

async function runVitest(program: Program, files: readonly string[], plan: Job['plan']): Promise<JournalEntry[]> {
  const directory = mkdtempSync(join(tmpdir(), 'promhive-mutations-'))
  const journal = join(directory, 'journal')
  writeFileSync(journal, '')
  writeFileSync(join(directory, 'job'), JSON.stringify({ ...program, plan, journal } satisfies Job))
  const child = spawn(
    process.execPath,
    ['node_modules/vitest/vitest.mjs', 'run', '--config', new URL('./vitest.config.ts', import.meta.url).pathname],
    {
      cwd: root,
      // Tests that a mutant has interrupted leave their files behind
      env: { ...process.env, MUTATION_JOB: join(directory, 'job'), MUTATION_TESTS: files.join(' '), TMPDIR: directory },
      stdio: 'ignore',
      detached: true,
    },
  )
  const kill = () => child.exitCode === null && child.signalCode === null && process.kill(-Number(child.pid), 'SIGKILL')
  running.add(kill)
  const entries = () => readFileSync(journal, 'utf8').split('\n').slice(0, -1)
  const watchdog = setInterval(() => {
    const silentMs = Date.now() - statSync(journal).mtimeMs
    if (silentMs < 3_000) return
    const last = JSON.parse(entries().at(-1) ?? '{}')
    if (silentMs > (last.kind === 'started' ? 3 * last.limitMs : silentMsMax)) kill()
  }, 1_000)
  await once(child, 'exit')
  clearInterval(watchdog)
  running.delete(kill)
  const result = entries().map((line) => JSON.parse(line))
  rmSync(directory, { recursive: true, force: true })
  return result
}

/** Runs the tests without mutants. Throws if one fails. */
export async function findReached(program: Program, files: readonly string[]): Promise<Test[]> {
  const entries = files.length === 0 ? [] : await runVitest(program, files, null)
  const failed = entries.filter((entry) => entry.kind === 'unusable').map(({ name }) => name)
  if (failed.length > 0) throw new Error(`tests fail without a mutant:\n${failed.join('\n')}`)
  const tests = entries.filter((entry) => entry.kind === 'reached')
  for (const file of files) if (!tests.some((test) => test.file === file)) console.log(`no test of ${file} has run`)
  return tests
}

/** Tries each test with its mutants, and adds those that a test catches to `caught`. */
export async function tryMutants(
  program: Program,
  planned: ReadonlyMap<Test, readonly number[]>,
  caught: Set<number>,
): Promise<void> {
  const done = new Set<string>()
  for (;;) {
    const left = [...planned]
      .map(([test, ids]) => ({
        ...test,
        mutants: ids.filter((id) => !caught.has(id) && !done.has(`${test.test} ${id}`)),
      }))
      .filter(({ test, mutants }) => mutants.length > 0 && !done.has(test))
    if (left.length === 0) return
    // Files with quick tests go first, so that slow tests get only the mutants that have survived them
    const meanMs = (tests) => tests.reduce((sum, { ms }) => sum + ms, 0) / tests.length
    const files = [...Map.groupBy(left, ({ file }) => file)]
      .sort((a, b) => meanMs(a[1]) - meanMs(b[1]))
      .map(([file]) => file)
    const entries = await runVitest(program, files, Object.fromEntries(left.map((test) => [test.test, test])))
    for (const entry of entries) {
      done.add(entry.kind === 'unusable' ? entry.test : `${entry.test} ${entry.mutant}`)
      if (entry.kind === 'caught') caught.add(entry.mutant)
    }
    const last = entries.at(-1)
    if (last?.kind !== 'started') return
    caught.add(last.mutant)
  }
}
