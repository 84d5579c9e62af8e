// `npm run release:check`: runs steps on a clean clone of HEAD, and prints the results of all steps. See
// README.md. Each invocation has its own clone, and each run its own files, so several invocations can work at
// the same time.
import { execFileSync, spawnSync } from 'node:child_process'
import {
  appendFileSync,
  chmodSync,
  closeSync,
  globSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs'
import { homedir } from 'node:os'
import { delimiter, join, resolve } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { Argument, program } from 'commander'
import { temporaryDirectory } from '../support/processes.ts'
import { root } from '../support/server.ts'
import { peersIn, versionIn } from './peers.ts'
import { hasPassed, tableOf, verdictOf, type Run, type Verdict } from './results.ts'
import { ci, stepsOf, type Step } from './steps.ts'

const git = (...args: string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim()
const commit = git('rev-parse', 'HEAD')
const steps = stepsOf(commit)

program
  .name('npm run release:check --')
  .addArgument(new Argument('[steps...]', 'by default all').choices(steps.map(({ name }) => name)))
  .option('--table', 'only print the results')
  .option('--results <directory>', 'where results and logs are kept, by commit', join(root, 'dist-release'))
  .option(
    '--wrap <program>',
    'runs the command of each step, which it gets as arguments; for example in a network namespace',
  )
  .parse()
const { table, results, wrap } = program.opts()
const selected =
  program.args.length === 0 ? steps : program.args.map((name) => steps.find((step) => step.name === name)!)

const readRuns = (): Run[] =>
  globSync('*/*.json', { cwd: results }).map((file) => JSON.parse(readFileSync(join(results, file), 'utf8')))

/** With the programs that .ci/run installs, and without those of this checkout, which npm has added. */
const searchPath = [
  join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'promhive-ci/bin'),
  ...process.env['PATH']!.split(delimiter).filter((folder) => folder !== join(root, 'node_modules/.bin')),
  '/usr/sbin',
].join(delimiter)
/** With these variables, tests would run another program, do less, or rewrite the records that they check. */
const ignoredVariables =
  /^(TWIN.*|BLOCK|INTERVAL|KUBE_TEST_CONTEXT|LAUNCHER|MEMORY|PROMHIVE_IMAGE|RECORD|RELEASE|REPLICAS|ROUTING|ROWS|SERIES|SHARDS|STEPS)$/
const env = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !ignoredVariables.test(name))),
  PATH: searchPath,
}
const wrapper = wrap === undefined ? [] : [wrap.includes('/') ? resolve(wrap) : wrap]

function succeeds(command: string, clone: string, logFile: string, prefix = wrapper): boolean {
  const log = openSync(logFile, 'a')
  writeFileSync(log, `$ ${command}\n`)
  const [first, ...args] = [...prefix, 'sh', '-c', command]
  const { status, error } = spawnSync(first, args, { cwd: clone, stdio: ['ignore', log, log], env })
  if (error !== undefined) writeFileSync(log, `${error.message}\n`)
  closeSync(log)
  return status === 0
}

function logPeers(step: Step, clone: string, logFile: string): void {
  for (const { name, command } of step.peers) {
    const { stdout, stderr } = spawnSync('sh', ['-c', command], { cwd: clone, encoding: 'utf8', env })
    appendFileSync(logFile, `\npeer: ${name} ${versionIn(stdout || stderr)}`)
  }
}

let isInstalled = false

function execute(step: Step, clone: string, logFile: string): Verdict {
  for (const [what, command] of Object.entries(step.needs ?? {}))
    if (!succeeds(command, clone, logFile)) return { outcome: 'could not run', detail: `needs ${what}` }
  if (step !== ci && !(isInstalled ||= succeeds('npm ci --no-audit --no-fund', clone, logFile, [])))
    return { outcome: 'could not run', detail: 'npm ci failed' }
  const isSuccess = succeeds(step.command, clone, logFile)
  isInstalled ||= isSuccess

  // Only now, because `ci` installs them
  logPeers(step, clone, logFile)
  const log = stripVTControlCharacters(readFileSync(logFile, 'utf8'))
  return { ...verdictOf(isSuccess, log, step.maySkip ?? false), peers: peersIn(log) }
}

function runAndRecord(step: Step, clone: string): void {
  const startMs = Date.now()
  const base = resolve(results, commit, `${step.name}-${startMs}`)
  const record = (verdict: Verdict): void => {
    const run: Run = { step: step.name, commit, command: step.command, startMs, endMs: Date.now(), ...verdict }
    writeFileSync(`${base}.tmp`, JSON.stringify(run))
    renameSync(`${base}.tmp`, `${base}.json`)
  }
  console.error(`${step.name}: ${step.command}\n  log: ${base}.log`)
  record({ outcome: 'unfinished', detail: 'running or interrupted' })
  const verdict = execute(step, clone, `${base}.log`)
  record(verdict)
  console.error(`  ${verdict.outcome}: ${verdict.detail}`)
}

if (!table) {
  if (git('status', '--porcelain') !== '') console.error('Uncommitted changes are not checked.')
  mkdirSync(join(results, commit), { recursive: true })
  const { path, remove } = temporaryDirectory()
  try {
    // Some tests start the program as another user
    chmodSync(path, 0o755)
    const clone = join(path, 'promhive')
    git('clone', '--quiet', '--no-checkout', root, clone)
    git('-C', clone, 'checkout', '--quiet', '-B', 'release-check', commit)
    for (const step of selected) {
      const isCovered = selected.some((other) => other.name === step.partOf && hasPassed(other, readRuns(), commit))
      if (!isCovered) runAndRecord(step, clone)
    }
  } finally {
    remove()
  }
}
const runs = readRuns()
console.log(tableOf(steps, runs, commit))
process.exitCode = selected.every((step) => hasPassed(step, runs, commit)) ? 0 : 1
