// npm run test:mutations. See test/README.md.
import { globSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { seededRng } from '../../src/core/base/rng.ts'
import { releases } from '../support/releases.ts'
import { tierOf } from '../support/runner/tiers.ts'
import { root } from '../tidy/source.ts'
import { changedFiles } from './changes.ts'
import { instrument, type Mutant } from './mutants.ts'
import { findReached, tryMutants, type Test } from './processes.ts'
import { guardKinds, mutatedFiles, productFiles, scoreMin, testFiles } from './scope.ts'

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    changed: { type: 'boolean', default: false },
    since: { type: 'string' },
    list: { type: 'boolean', default: false },
    tests: { type: 'string', multiple: true },
    except: { type: 'string', multiple: true, default: [] },
    'only-sample': { type: 'boolean', default: false },
    sample: { type: 'string' },
    seed: { type: 'string', default: '1' },
    jobs: { type: 'string', default: String(Math.min(8, availableParallelism())) },
  },
})
/**
 * The time that the tests of one mutant may take in each round. Most mutants are caught in the first. Only guards get
 * the last.
 */
const roundsMs = [300, 2_000, 20_000]
const jobs = [...Array(Number(options.jobs)).keys()]
const read = (path) => readFileSync(join(root, path), 'utf8')
const find = (patterns) => [...new Set(globSync(patterns, { cwd: root }))].sort()
const isGuard = ({ kind }) => guardKinds.includes(kind)

/** The files to mutate. */
function selectedPaths(): string[] {
  const since = options.since ?? (options.changed ? releases.at(-1) : undefined)
  const scope = since === undefined ? mutatedFiles : productFiles
  const excepted = find(options.except)
  const paths = find(positionals.length > 0 ? positionals : scope).filter((path) => !excepted.includes(path))

  return since === undefined ? paths : changedFiles(root, since).filter((path) => paths.includes(path))
}

/** Draws the mutants, and rewrites the files with them. */
function draw(paths: readonly string[], size: number) {
  let total = 0
  for (const path of paths) instrument(path, read(path), () => total++)
  const rng = seededRng(Number(options.seed))
  const mutants: (Mutant & { isSampled: boolean })[] = []
  const register = (mutant) => {
    const isSampled = rng.chance(Math.min(1, size / total))
    const isDrawn = isSampled || (isGuard(mutant) && !options['only-sample'])
    return isDrawn ? mutants.push({ ...mutant, id: mutants.length, isSampled }) - 1 : -1
  }
  const sources = Object.fromEntries(
    paths.map((path) => [pathToFileURL(join(root, path)).href, instrument(path, read(path), register)]),
  )
  return { total, mutants, program: { sources, mutants: mutants.length } }
}

const imports = new Map<string, string[]>()
function importsOf(path: string): string[] {
  if (!imports.has(path))
    imports.set(
      path,
      Array.from(read(path).matchAll(/^(?:import|export) (?!type\b)[^;'(]*'(\.[^']+\.ts)'/gm), ([, to]) =>
        join(dirname(path), to),
      ),
    )
  return imports.get(path)
}

function loadsAny(file: string, paths: readonly string[]): boolean {
  const loaded = new Set([file])
  for (const path of loaded) for (const imported of importsOf(path)) loaded.add(imported)
  return paths.some((path) => loaded.has(path))
}

/**
 * Divides a mutant's tests into rounds: first those that import its file or a helper that does, and the quickest first.
 */
function roundsOf(mutant: Mutant, tests: readonly Test[]): Test[][] {
  const isImported = (file) =>
    importsOf(file).some((path) => path === mutant.path || (path.startsWith('test/') && isImported(path)))
  const rank = ({ file, ms }) => (isImported(file) ? ms / 100 : ms)
  const rounds = roundsMs.map(() => [])
  let spentMs = 0
  for (const [i, test] of tests.toSorted((a, b) => rank(a) - rank(b)).entries()) {
    const round = i === 0 ? 0 : roundsMs.findIndex((ms) => spentMs + test.ms <= ms)
    if (round < 0 || (round === roundsMs.length - 1 && !isGuard(mutant))) continue
    spentMs += test.ms
    rounds[round].push(test)
  }
  return rounds
}

function report(mutants, caught, reaching): boolean {
  const survivors = mutants
    .filter(({ id }) => !caught.has(id))
    .sort((a, b) => a.path.localeCompare(b.path) || a.line - b.line)
  for (const { id, path, line, kind, change } of survivors)
    console.log(`${path}:${line} ${kind}${reaching.has(id) ? '' : ' (not reached)'}, ${change}`)
  const scoreOf = (some) => some.filter(({ id }) => caught.has(id)).length / some.length
  const row = (name, some) =>
    console.log(
      `${name.padEnd(48)} ${(100 * scoreOf(some)).toFixed(1).padStart(5)} % of ${String(some.length).padStart(4)}`,
    )
  const sampled = mutants.filter(({ isSampled }) => isSampled)
  console.log()
  for (const group of Map.groupBy(sampled, ({ path }) => (positionals.length > 0 ? path : dirname(path)))) row(...group)
  row('all', sampled)
  for (const [kind, some] of Map.groupBy(mutants.filter(isGuard), ({ kind }) => kind)) row(`every ${kind}`, some)
  return scoreOf(sampled) >= scoreMin && !survivors.some(isGuard)
}

const paths = selectedPaths()
if (paths.length === 0) {
  console.error('no files to mutate')
  process.exit(1)
}
if (options.list) {
  console.log(paths.join('\n'))
  process.exit(0)
}

const { total, mutants, program } = draw(paths, Number(options.sample ?? Infinity))
const files = find(options.tests ?? testFiles).filter(
  (file) => ['quick', 'system'].includes(tierOf(file)) && loadsAny(file, paths),
)
console.log(`${mutants.length} of ${total} mutants in ${paths.length} files; ${files.length} files of tests`)

const shareOf = (job) => files.filter((_, i) => i % jobs.length === job)
const tests = (await Promise.all(jobs.map((job) => findReached(program, shareOf(job))))).flat()
const reaching = new Map<number, Test[]>()
for (const test of tests) for (const id of test.mutants) (reaching.get(id) ?? reaching.set(id, []).get(id)).push(test)
const rounds = mutants.map((mutant) => roundsOf(mutant, reaching.get(mutant.id) ?? []))
const caught = new Set<number>()
for (const round of roundsMs.keys()) {
  console.log(
    `round ${round + 1} begins after ${Math.round(process.uptime())} s, with ${reaching.size - caught.size} mutants`,
  )
  const plans = jobs.map(() => new Map<Test, number[]>())
  for (const { id } of mutants) {
    const plan = plans[id % jobs.length]
    for (const test of rounds[id][round]) (plan.get(test) ?? plan.set(test, []).get(test)).push(id)
  }
  await Promise.all(plans.map((plan) => tryMutants(program, plan, caught)))
}
process.exitCode = report(mutants, caught, reaching) ? 0 : 1
