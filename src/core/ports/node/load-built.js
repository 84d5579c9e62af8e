// Loads the CommonJS files that `npm run build` has made, each with the code that V8 has compiled from it.
// Node's own compile cache only has functions that V8 compiles immediately. Most functions are compiled when they are
// first called, so with that cache every start would have to compile them again, which takes most of its time.
//
//   x.cjs.code   CRC-32 of x.cjs u32 │ CRC-32 of the rest u32 │ compiled code of x.cjs
//
// If there is no usable code (because it is missing, or was compiled by another version of Node or for another
// processor), a thread stores its own when it has run for a while, or ends. The build ends with such runs, which
// recover a snapshot and a log (scripts/build/compile.ts).
import { isLateThread, withoutHeapFlags, withoutLightFlags } from './heap-flags.js'

const { closeSync, existsSync, fstatSync, openSync, readSync, renameSync, writeSync } =
  process.getBuiltinModule('node:fs')
const { fileURLToPath } = process.getBuiltinModule('node:url')
const { constants, Script } = process.getBuiltinModule('node:vm')
const { crc32 } = process.getBuiltinModule('node:zlib')

/**
 * The build sets this to the path of a file whose appearance makes threads store their code; the main thread stores
 * its own at its end. `never` turns storing off, as in the Debian package.
 */
const keepWhen = process.env['PROMHIVE_KEEP_CODE_WHEN']
/** Without `keepWhen`, the main thread stores its code after this time, and other threads after twice as long. */
const keepAfterMs = 15_000
const headBytes = 8

/** @type {Map<string, { exports: Record<string, any> }>} by URL */
const loaded = new Map()
/** @type {Map<string, { script: import('node:vm').Script, sourceCrc: number }>} scripts by path whose code has to be stored */
const unkept = new Map()

/**
 * The exports of a built file.
 * @param {string} url file:///…
 * @returns {Record<string, any>}
 */
function load(url) {
  const known = loaded.get(url)
  if (known !== undefined) return known.exports
  const path = fileURLToPath(url)
  const source = readWhole(path)
  const sourceCrc = crc32(source)
  const cachedData = codeOf(path, sourceCrc)
  // The file is ASCII, and its content is a function expression: see bundle.ts
  const text = source.toString('latin1')
  release(source)
  const script = withoutLightFlags(
    () =>
      new Script(text, {
        filename: url,
        cachedData,
        importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
      }),
  )
  if (cachedData === undefined || script.cachedDataRejected === true) keepLater(path, script, sourceCrc)
  if (cachedData !== undefined) release(cachedData)
  const made = { exports: {} }
  const loadedBefore = loaded.size
  loaded.set(url, made)
  try {
    script.runInThisContext()(made.exports, requireFrom(url), made, path)
  } catch (thrown) {
    // Loading has failed, for example because a required file could not be read. Forget this file's unfinished exports,
    // and all files loaded since, which may refer to them. The next attempt then starts afresh
    for (const unfinished of [...loaded.keys()].slice(loadedBefore)) loaded.delete(unfinished)
    throw thrown
  }
  // Other files reach these exports through getters. V8 keeps an object with many getters as a hash table, and looks
  // them up for every call, even in a loop over samples. An object that has been used as a prototype gets a fixed shape
  // again, so that V8 can inline the calls
  Object.create(made.exports)
  return made.exports
}

/**
 * Reads a file into a buffer of its own. The result of `readFileSync` may be a part of a shared pool, which cannot be
 * freed.
 * @param {string} path
 */
function readWhole(path) {
  const file = openSync(path, 'r')
  try {
    const bytes = Buffer.from(new ArrayBuffer(fstatSync(file).size))
    for (let at = 0, read = -1; at < bytes.length && read !== 0; at += read)
      read = readSync(file, bytes, at, bytes.length - at, null)
    return bytes
  } finally {
    closeSync(file)
  }
}

/**
 * Frees the memory of a file from `readWhole` at once. It takes megabytes, and V8 might not collect it before the start
 * is over.
 * @param {Buffer} bytes
 */
function release({ buffer }) {
  ;/** @type {ArrayBuffer} */ (buffer).transfer(0)
}

/**
 * Loads a built file like `load`, or a source with Node's own loader.
 * @param {string} url file:///… of a built file (.cjs) or a source
 * @returns {Promise<Record<string, any>>}
 */
export async function loadProgram(url) {
  return url.endsWith('.cjs') ? load(url) : import(url)
}

/** @param {string} url */
const requireFrom = (url) => (/** @type {string} */ name) => {
  if (name.startsWith('.')) return load(new URL(name, url).href)
  if (lateModules.has(name)) return onceUsed(name)
  const builtin = process.getBuiltinModule(name)
  if (builtin === undefined) throw new Error(`Cannot find module '${name}'`)
  return builtin
}

/** Modules of Node that take many milliseconds to load, and that a start does not need. */
const lateModules = new Set(['node:crypto', 'node:tls', 'node:https', 'node:http2'])

/**
 * A proxy for one of Node's modules, which loads the module when one of its members is first used.
 * @param {string} name
 * @returns {object}
 */
function onceUsed(name) {
  const whole = () => /** @type {object} */ (process.getBuiltinModule(name))
  return new Proxy(
    {},
    {
      get: (_, key) => Reflect.get(whole(), key),
      has: (_, key) => Reflect.has(whole(), key),
      ownKeys: () => Reflect.ownKeys(whole()),
      getOwnPropertyDescriptor: (_, key) => {
        const found = Reflect.getOwnPropertyDescriptor(whole(), key)
        return found && { ...found, configurable: true } // otherwise the placeholder would need the property, too
      },
    },
  )
}

/**
 * The stored code of a file. Checks the checksum of the source, because V8 itself only checks its length.
 * @param {string} path @param {number} sourceCrc
 */
function codeOf(path, sourceCrc) {
  try {
    const bytes = readWhole(`${path}.code`)
    const code = bytes.subarray(headBytes)
    return bytes.readUInt32LE(0) === sourceCrc && bytes.readUInt32LE(4) === crc32(code) ? code : undefined
  } catch {
    return undefined
  }
}

/**
 * Arranges for a script's compiled code to be stored once the thread has run for a while. A thread that started after
 * V8's flags were changed (`isLateThread`) stores nothing, because its code would be refused at a start.
 * @param {string} path @param {import('node:vm').Script} script @param {number} sourceCrc
 */
function keepLater(path, script, sourceCrc) {
  if (keepWhen === 'never' || isLateThread()) return
  if (unkept.size === 0) {
    const { setFlagsFromString } = process.getBuiltinModule('node:v8')
    // V8 discards code that was not used during some collections, such as code that only runs at a start
    setFlagsFromString('--no-flush-bytecode')
    // Compiled code is accepted only with the flags with which it was compiled, and at a start there are none
    const keepAll = () => {
      setFlagsFromString('--flush-bytecode')
      withoutHeapFlags(keep)
    }
    // Flags apply to all threads, so threads store their code one after the other: in the build the main thread last,
    // otherwise first
    const { isMainThread } = process.getBuiltinModule('node:worker_threads')
    if (keepWhen === undefined) setTimeout(keepAll, isMainThread ? keepAfterMs : keepAfterMs * 2).unref()
    else if (!isMainThread) whenThere(keepWhen, keepAll)
    process.once('exit', keepAll)
  }
  unkept.set(path, { script, sourceCrc })
}

/** @param {string} path @param {() => void} task */
function whenThere(path, task) {
  const timer = setInterval(() => {
    if (!existsSync(path)) return
    clearInterval(timer)
    task()
  }, 50)
  timer.unref()
}

/** Writes the `.code` file of each script in `unkept`. */
function keep() {
  for (const [path, { script, sourceCrc }] of unkept) {
    const code = script.createCachedData()
    const head = Buffer.alloc(headBytes)
    head.writeUInt32LE(sourceCrc, 0)
    head.writeUInt32LE(crc32(code), 4)
    const draft = `${path}.code-${process.pid}`
    try {
      // Not synced, because a slow disk would block the thread. The checksum reveals a file that a crash has damaged
      const file = openSync(draft, 'w')
      try {
        writeSync(file, head)
        writeSync(file, code)
      } finally {
        closeSync(file)
      }
      renameSync(draft, `${path}.code`)
    } catch {
      // If nothing can be written here, starts take longer
    }
  }
  unkept.clear()
}
