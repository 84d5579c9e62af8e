// Loaded into every thread of a real server with --require. INJECTION is JSON:
//
//   home, root   directories whose names are left out of paths
//   services     names by port
//   calls        a file to which each different call is appended, with its stack; or
//   fail, marker calls that fail. The first thread to reach one creates the directory ‹marker›‹id›, so that it fails
//                once
const fs = require('node:fs')
const { Socket } = require('node:net')
const { kindOfPath, systemError } = require('./system-errors.cjs')

const { home, root, services, calls, fail, marker } = JSON.parse(process.env.INJECTION)
const { mkdirSync, openSync, writeSync } = fs
const output = calls === undefined ? null : openSync(calls, 'a')
const seen = new Set()
const paths = new Map()
/** Functions of Node call each other, and only the outermost call counts. */
let depth = 0

function frames() {
  const { prepareStackTrace, stackTraceLimit } = Error
  Object.assign(Error, { prepareStackTrace: (_, all) => all, stackTraceLimit: 16 })
  const all = new Error().stack
  Object.assign(Error, { prepareStackTrace, stackTraceLimit })
  return all
    .filter((frame) => frame.getFileName() !== __filename && frame.getFileName()?.includes(root))
    .map((frame) => `${frame.getFileName()}:${frame.getLineNumber()}:${frame.getColumnNumber()}`)
}

/** The error for this call, or null. */
function failure(verb, target) {
  const path = typeof target === 'number' ? paths.get(target) : String(target).replace('file://', '')
  if (path === undefined) return null
  const kind = kindOfPath(path.replace(home, '~').replace(root, ''))
  if (output !== null) {
    const line = JSON.stringify({ verb, kind, frames: frames() })
    if (!seen.has(line)) writeSync(output, `${line}\n`)
    seen.add(line)
    return null
  }
  for (const call of fail) {
    if (verb !== call.verb || kind !== call.kind || frames().slice(0, call.frames.length).join() !== call.frames.join())
      continue
    try {
      mkdirSync(marker + call.id)
      return systemError(verb, path)
    } catch {
      // It has already failed
    }
  }
  return null
}

const raise = (error) => {
  throw error
}
const callBack = (error, args) => process.nextTick(args.at(-1), error)

function patch(owner, name, verb, onFailure = raise, targetOf = (args) => args[0]) {
  const original = owner[name]
  const patched = function (...args) {
    const isOutermost = depth++ === 0
    try {
      const error = isOutermost ? failure(verb, targetOf(args)) : null
      if (error !== null) return onFailure.call(this, error, args)
      const result = original.apply(this, args)
      if (name === 'openSync') paths.set(result, String(args[0]))
      return result
    } finally {
      depth--
    }
  }
  owner[name] = Object.assign(patched, original)
}

// prettier-ignore
const throwing = {
  openSync: 'open', readFileSync: 'open and read', readdirSync: 'list', watch: 'watch', readSync: 'read',
  statSync: 'stat', lstatSync: 'stat', fstatSync: 'stat', realpathSync: 'stat', accessSync: 'stat', statfsSync: 'stat',
  writeFileSync: 'write', writeSync: 'write', ftruncateSync: 'truncate', fsyncSync: 'sync', fdatasyncSync: 'sync',
  mkdirSync: 'create', linkSync: 'link', renameSync: 'rename', rmSync: 'remove',
}
for (const [name, verb] of Object.entries(throwing)) patch(fs, name, verb)
for (const [name, verb] of Object.entries({ open: 'open', write: 'write', writev: 'write', fdatasync: 'sync' }))
  patch(fs, name, verb, callBack)
// These two hide their errors
patch(fs, 'existsSync', 'exists', () => false)
patch(fs, 'globSync', 'list', () => [])
// Descriptors are reused, also for sockets and pipes
const { closeSync } = fs
fs.closeSync = (fd) => (paths.delete(fd), closeSync(fd))
// Node opens a file in /proc for these
patch(process.memoryUsage, 'rss', 'measure', raise, () => 'resident memory')
patch(process, 'memoryUsage', 'measure', raise, () => 'memory')
patch(
  Socket.prototype,
  'connect',
  'connect',
  function (error) {
    this.connecting = true
    process.nextTick(() => this.destroy(error))
    return this
  },
  (args) => services[args.flat()[0].port] ?? 'another service',
)
require('node:module').syncBuiltinESMExports()
