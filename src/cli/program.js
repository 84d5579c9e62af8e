// Runs the command in the arguments. New commands are added here. Each command loads only the code that it needs, so
// that it starts quickly. This file is plain JavaScript, because Node's type stripper takes 40 ms and 20 MB; the
// modules that it loads come from the compile cache, without types.
import { isHelp, isServe, isVersion, threads } from './first-thread.js'
import { isBuilt } from './build-inputs.js'
import { versionText } from './version.js'
import { detachFirstBuffer } from '../core/ports/node/detached-buffers.js'
import { setLightFlags } from '../core/ports/node/heap-flags.js'
import { loadProgram } from '../core/ports/node/load-built.js'

// This file and the modules above avoid `import` of built-in modules: importing node:fs evaluates all of its exports,
// which also loads Node's streams
const { existsSync, readFileSync } = process.getBuiltinModule('node:fs')
const { fileURLToPath } = process.getBuiltinModule('node:url')

// V8 discards optimized code when the first ArrayBuffer is detached, so this does it before there is such code
detachFirstBuffer()

const [command = 'serve', ...args] = process.argv.slice(2)
// V8 settings that favour little memory over speed
if (command === 'alertmanager') setLightFlags()

// Without a handler, an early SIGHUP would end the program. No reload is needed yet, because the configuration has not
// been read
if (isServe) process.on('SIGHUP', () => {})

// Keep a server's process alive. The timers of Promhive's clock do not, and a starting server may wait for such a timer
// before it has a worker or a socket.
const isServer = isServe || ['try', 'alertmanager', 'pushgateway'].includes(command)
const keepAliveMs = 2 ** 30
if (isServer) setInterval(() => {}, keepAliveMs)

/**
 * Reports an error of the system that no command expects, such as one while code is loaded. Other errors are bugs, and
 * keep their stack.
 * @param {unknown} thrown
 * @returns {never}
 */
function exitForSystemError(thrown) {
  const { syscall, code, detail, message } = /** @type {NodeJS.ErrnoException & { detail?: { errno?: string } }} */ (
    thrown
  )
  // Node's errors have the name of the errno in `code`, and Promhive's errors in `detail`
  const errno = syscall === undefined ? detail?.errno : code
  if (!errno) throw thrown
  const remedy = errno === 'EMFILE' ? '. Raise the limit of open files (ulimit -n, or LimitNOFILE of systemd)' : ''
  console.error(`promhive: ${message}${remedy}`)
  process.exit(1)
}

// The package's directory, without the final slash
const root = fileURLToPath(new URL('../..', import.meta.url)).slice(0, -1)
let built = false
try {
  built = isBuilt(root)
} catch (thrown) {
  exitForSystemError(thrown)
}
if (!built && !existsSync(new URL('serve/main.ts', import.meta.url))) {
  console.error(
    'promhive: this package was installed from git without being built, because its install script was not allowed to run. ' +
      'Install the file that `npm pack` makes in a checkout: it needs no script.',
  )
  process.exit(2)
}

// Node keeps the compiled code of sources between starts. A built program has its compiled code beside it.
if (!built) process.getBuiltinModule('node:module').enableCompileCache()
const programs = new URL(built ? '../../dist/cli/' : './', import.meta.url).href
const main = built ? 'main.cjs' : 'main.ts'

const usage = `promhive <command> [flags]

Monitor your machines:
  init          write the configuration for this machine; with --service, also start a service
  start         run the server that init has set up in this directory
  add           check a machine or a web site, and monitor it
  remove        stop monitoring it
  list          list what is monitored
  rules         print the built-in alerting rules
  notify        add, list, test and remove the channels of notifications
  status        show which targets are down, and which alerts fire
  report        say how available each target was, as a table, CSV or JSON
  dismiss       say that what a blind spot misses is gone on purpose
  status-page   set up a public status page, and post notes on it
  maintenance   list and mark the times in which downtime counts as maintenance
  user          add, list, change and remove the people who may log in
  check         check the files of the configuration
  export        write the dashboards and rules that were saved in the browser to files
  backup        save the configuration and all data
  restore       set up a machine from a backup

Replace Prometheus:
  try           see Promhive on the data of your Prometheus, and compare the two; changes nothing
  migrate       replace the systemd services of Prometheus and Alertmanager; with --back, return to them
  serve         scrape, store, query and alert (default); its flags are those of Prometheus
  alertmanager  receive alerts, group them and send notifications; its flags are those of Alertmanager
  pushgateway   store metrics that batch jobs push; its flags are those of Pushgateway
  tool          the commands of promtool
  amtool        the commands of amtool

Run a hive of several machines:
  join          make this machine a node of a hive, after \`promhive cluster invite\` on a member
  cluster       show the state of a hive and move work between its nodes

promhive <command> --help describes a command. Others are keep-availability, for a year of reports,
completion, for shells, and sim and chaos, for tests.
`

/** @param {string} name */
const load = (name) => loadProgram(`${programs}${name}/${main}`)

async function run() {
  if (command === 'start') return (await load('serve')).start(args, threads)
  if (isServe) return (await load('serve')).serve(command === 'serve' ? args : [command, ...args], threads)
  if (command === 'pushgateway') return (await load('pushgateway')).pushgateway(args)
  if (command === 'alertmanager') return (await load('alertmanager')).alertmanager(args)
  if (command === 'try') return (await load('try')).trial(args)
  if (command === 'tool') return (await load('tool')).tool(args)
  if (command === 'cluster') return (await load('tool')).cluster(args)
  if (['init', 'add', 'remove', 'list', 'rules', 'notify', 'status', 'dismiss', 'check'].includes(command))
    return (await load('tool')).setup(command, args)
  if (command === 'report') return (await load('tool')).report(args)
  if (command === 'status-page') return (await load('tool')).statusPage(args)
  if (command === 'user') return (await load('tool')).user(args)
  if (command === 'backup' || command === 'restore') return (await load('tool')).backup(command, args)
  if (command === 'export') return (await load('tool')).exportSaved(args)
  if (command === 'maintenance') return (await load('tool')).maintenance(args)
  if (command === 'keep-availability') return (await load('tool')).keepAvailability(args)
  if (command === 'join') return (await load('tool')).join(args)
  if (command === 'migrate') return (await load('tool')).migrate(args)
  if (command === 'completion') return (await load('tool')).completion(args, load)
  if (command === 'amtool') return (await load('amtool')).amtool(args)
  if (command === 'sim') return (await load('sim')).sim(args)
  if (command === 'chaos') return (await load('chaos')).chaos(args)
  if (isVersion) {
    console.log(versionText(JSON.parse(readFileSync(`${root}/package.json`, 'utf8')).version))
    return 0
  }
  if (isHelp) {
    console.log(usage)
    return 0
  }
  console.error(`promhive: unknown command ${JSON.stringify(command)}\n\n${usage}`)
  return 2
}

process.exitCode = await run().catch(exitForSystemError)
// The exit code is final, so a timer or a socket that somebody left open must not keep the process.
process.exit()
