// Runs the scenario on a real process, which is started again if it ends, as a service manager would do.
//
//   first start ─ steps ─ what is kept ─ SIGTERM ─ restart ─ what is kept
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../../src/core/base/errors.ts'
import { sourcePlace } from '../../../src/core/ports/node/source-places.ts'
import { freePort, temporaryDirectory, type Process } from '../processes.ts'
import { node, program, root, ServerHome } from '../server.ts'
import { placeFrame } from './places.ts'
import { backfilled, filesOf, flagsOf, stepsOf, type Steps } from './scenario.ts'
import { startServices } from './services.ts'
import { namesCause } from './system-errors.cjs'

const lives = ['first start', 'restart'] as const
type Call = Readonly<{ verb: string; kind: string; frames: readonly string[] }>
export type Place = Readonly<{ name: string; source: string; life: (typeof lives)[number]; call: Call }>
/** `problem` is null if the server has recovered. `places` are listed only by an undisturbed run. */
export type Outcome = Readonly<{ problem: string | null; unreached: readonly Place[]; places: readonly Place[] }>

const stepMsMax = 45_000

/** A data directory with one block, from which each run starts. */
export function backfilledDirectory(): ReturnType<typeof temporaryDirectory> {
  const directory = temporaryDirectory()
  writeFileSync(`${directory.path}/samples`, backfilled)
  execFileSync(node, [program, 'tool', 'tsdb', 'create-blocks-from', 'openmetrics', 'samples', 'data'], {
    cwd: directory.path,
  })
  return directory
}

/** @param failing each fails once. Empty for an undisturbed run. */
export async function runOnProcess(blocks: string, failing: readonly Place[]): Promise<Outcome> {
  const services = await startServices()
  const [server, alertmanager, pushgateway] = (await Promise.all([0, 1, 2].map(freePort))).map(
    (port) => `127.0.0.1:${port}`,
  )
  const addresses = { server, alertmanager, pushgateway }
  const home = new ServerHome({ config: '', listen: server })
  for (const [name, text] of Object.entries(filesOf(services, home.path))) home.write(name, text)
  cpSync(`${blocks}/data`, home.dataDirectory, { recursive: true })
  const marker = `${home.path}/failed`
  let child: Process
  let log = ''

  const start = (life: string): void => {
    const names = Object.fromEntries(Object.entries(services.ports).map(([name, port]) => [port, name]))
    const fail = failing.flatMap((place, id) => (place.life === life ? { ...place.call, id } : []))
    const task = failing.length === 0 ? { calls: `${home.path}/${life}` } : { fail, marker }
    const environment = {
      NODE_OPTIONS: `--require ${import.meta.dirname}/inject.cjs`,
      INJECTION: JSON.stringify({ home: home.path, root, services: names, ...task }),
      SSL_CERT_FILE: `${home.path}/system.pem`,
      SSL_CERT_DIR: `${home.path}/authorities`,
      NODE_EXTRA_CA_CERTS: '',
      GOMEMLIMIT: '1GiB',
      PROMHIVE_KEEP_CODE_WHEN: 'never',
    }
    home.wrap = ['env', ...Object.entries(environment).map((entry) => entry.join('='))]
    child = home.spawn(...flagsOf(home.path, addresses))
  }
  /** Only the injected failure may end the process, and the last lines must name it. */
  const judgeEnd = async (): Promise<void> => {
    const code = await child.exited
    // A request that has failed earlier is logged with its stack
    const lines = child.log.split('\n').filter((line) => line !== '' && !line.includes('Error while serving a request'))
    const last = lines.slice(-12).join('\n')
    const isClear = typeof code === 'number' && code !== 0 && namesCause.test(last) && !/(\n|\\n) +at /.test(last)
    if (!isClear) throw new Error(`the process has ended with ${code}, without a clear message`)
    log += child.log
  }
  const follow = async (life: string, steps: Steps): Promise<void> => {
    for (const [name, step] of Object.entries(steps)) {
      for (let dueMs = performance.now() + stepMsMax; ; await sleep(150)) {
        if (child.ended) {
          await judgeEnd()
          start(life)
          dueMs = performance.now() + stepMsMax
        }
        try {
          await step()
          break
        } catch (thrown) {
          if (performance.now() > dueMs)
            throw new Error(`after the ${life}, it does not ${name}: ${messageOf(thrown)}`, { cause: thrown })
        }
      }
    }
  }

  let problem: string | null = null
  try {
    const { first, kept } = stepsOf(home, addresses, services)
    start('first start')
    await follow('first start', { ...first, ...kept })
    if ((await child.stop('SIGTERM', stepMsMax)) === 0) log += child.log
    else await judgeEnd()
    // Spans wait for some seconds, or for the shutdown
    if (services.received.traces === '' && !failing.some(({ call }) => call.kind === 'traces'))
      throw new Error('it has sent no traces')
    start('restart')
    await follow('restart', kept)
  } catch (thrown) {
    const lines = (log + child.log).split('\n').filter((line) => !line.includes('level=INFO'))
    problem = `${messageOf(thrown)}\n${lines.slice(0, 25).join('\n')}`
  }
  await child.stop('SIGKILL')
  await services.stop()
  const unreached = failing.filter((_, id) => !existsSync(marker + id))
  const outcome = { problem, unreached, places: failing.length === 0 && problem === null ? placesIn(home.path) : [] }
  home.remove()
  return outcome
}

/** A restart finds other files than the first start, so calls for the data directory count in both. */
function placesIn(directory: string): Place[] {
  const places = new Map<string, Place>()
  for (const life of lives) {
    for (const line of readFileSync(`${directory}/${life}`, 'utf8').trimEnd().split('\n')) {
      const call: Call = JSON.parse(line)
      const sources = call.frames.map(sourceOf)
      const at = placeFrame(sources)
      // A file of code fails when it is opened. Its other calls, and those for its optional companions, would repeat
      // that
      if (at < 0 || (call.kind.includes('.cjs') && call.verb !== 'open')) continue
      const source = sources[at]
      const isData = call.kind.startsWith('~/data')
      const suffix = isData && life === 'restart' ? ' after a restart' : ''
      // The same line opens the files, and connects to the services, of many features
      const isByTarget = /^(open|list|connect)/.test(call.verb) && !/^~\/(data|bucket\/)|\.cjs\./.test(call.kind)
      const key = `${call.verb} ${isByTarget ? call.kind : ''} ${source}${suffix}`
      const name = `${call.verb} ${call.kind.slice(0, 80)} at ${source}${suffix}`
      if (!places.has(key))
        places.set(key, { name, source, life, call: { ...call, frames: call.frames.slice(0, at + 1) } })
    }
  }
  return [...places.values()]
}

function sourceOf(frame: string): string {
  const [, file, line, column] = /^(.*):(\d+):(\d+)$/.exec(frame)!
  const place = sourcePlace(file, Number(line), Number(column))
  return place === null ? `${file.replace('file://', '').replace(root, '')}:${line}` : `${place.path}:${place.line}`
}
