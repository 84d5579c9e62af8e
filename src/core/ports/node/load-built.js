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
const storeTrigger = process.env['PROMHIVE_KEEP_CODE_WHEN']
/** The build runs several commands that share files, and each adds its functions to the stored code. */
const isBuild = storeTrigger !== undefined && storeTrigger !== 'never'
/** Without `storeTrigger`, the main thread stores its code after this time, and other threads after twice as long. */
const storeAfterMs = 15_000
const triggerPollMs = 50

// The header of a `.code` file
const sourceCrcOffset = 0
const codeCrcOffset = 4
const headerBytes = 8

/** @type {Map<string, { exports: Record<string, any> }>} by URL */
const modules = new Map()
/** @type {Map<string, { script: import('node:vm').Script, sourceCrc: number }>} by path */
const scriptsToStore = new Map()

/**
 * The exports of a built file.
 * @param {string} url file:///…
 * @returns {Record<string, any>}
 */
function load(url) {
  const existing = modules.get(url)
  if (existing !== undefined) return existing.exports

  const path = fileURLToPath(url)
  const source = readWhole(path)
  const sourceCrc = crc32(source)
  const cachedData = readStoredCode(path, sourceCrc)
  // The file is ASCII, and its content is a function expression: see bundle.ts
  const text = source.toString('latin1')
  freeBuffer(source)
  const script = withoutLightFlags(
    () =>
      new Script(text, {
        filename: url,
        cachedData,
        importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
      }),
  )
  const lacksCode = cachedData === undefined || script.cachedDataRejected === true
  if (lacksCode || isBuild) storeCodeLater(path, script, sourceCrc)
  if (cachedData !== undefined) freeBuffer(cachedData)

  const builtModule = { exports: {} }
  const modulesBefore = modules.size
  modules.set(url, builtModule)
  try {
    const runModule = script.runInThisContext()
    runModule(builtModule.exports, requireFrom(url), builtModule, path)
  } catch (thrown) {
    // Loading has failed, for example because a required file could not be read. Forget this file's unfinished exports,
    // and all files loaded since, which may refer to them. The next attempt then starts afresh
    for (const unfinished of [...modules.keys()].slice(modulesBefore)) modules.delete(unfinished)
    throw thrown
  }
  // Other files reach these exports through getters. V8 keeps an object with many getters as a hash table, and looks
  // them up for every call, even in a loop over samples. An object that has been used as a prototype gets a fixed shape
  // again, so that V8 can inline the calls
  Object.create(builtModule.exports)
  return builtModule.exports
}

/**
 * Reads a file into a buffer of its own. The result of `readFileSync` may be a part of a shared pool, which cannot be
 * freed.
 * @param {string} path
 */
function readWhole(path) {
  const fd = openSync(path, 'r')
  try {
    const bytes = Buffer.from(new ArrayBuffer(fstatSync(fd).size))
    let filled = 0
    while (filled < bytes.length) {
      const readBytes = readSync(fd, bytes, filled, bytes.length - filled, null)
      if (readBytes === 0) break
      filled += readBytes
    }
    return bytes
  } finally {
    closeSync(fd)
  }
}

/**
 * Frees the memory of a file from `readWhole` at once. It takes megabytes, and V8 might not collect it before the start
 * is over.
 * @param {Buffer} bytes
 */
function freeBuffer({ buffer }) {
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
  if (lazyModules.has(name)) return lazyModule(name)
  const builtin = process.getBuiltinModule(name)
  if (builtin === undefined) throw new Error(`Cannot find module '${name}'`)
  return builtin
}

/** Modules of Node that take many milliseconds to load, and that a start does not need. */
const lazyModules = new Set(['node:crypto', 'node:tls', 'node:https', 'node:http2'])

/**
 * A proxy for one of Node's modules, which loads the module when one of its members is first used.
 * @param {string} name
 * @returns {object}
 */
function lazyModule(name) {
  const loadModule = () => /** @type {object} */ (process.getBuiltinModule(name))
  return new Proxy(
    {},
    {
      get: (_, key) => Reflect.get(loadModule(), key),
      has: (_, key) => Reflect.has(loadModule(), key),
      ownKeys: () => Reflect.ownKeys(loadModule()),
      getOwnPropertyDescriptor: (_, key) => {
        const descriptor = Reflect.getOwnPropertyDescriptor(loadModule(), key)
        // A proxy may report a property that its empty target lacks only as configurable
        return descriptor && { ...descriptor, configurable: true }
      },
    },
  )
}

/**
 * The stored code of a file. Checks the checksum of the source, because V8 itself only checks its length.
 * @param {string} path @param {number} sourceCrc
 */
function readStoredCode(path, sourceCrc) {
  try {
    const bytes = readWhole(`${path}.code`)
    const code = bytes.subarray(headerBytes)
    if (bytes.readUInt32LE(sourceCrcOffset) !== sourceCrc) return undefined
    return bytes.readUInt32LE(codeCrcOffset) === crc32(code) ? code : undefined
  } catch {
    return undefined
  }
}

/**
 * Arranges for a script's compiled code to be stored once the thread has run for a while. A thread that started after
 * V8's flags were changed (`isLateThread`) stores nothing, because its code would be refused at a start.
 * @param {string} path @param {import('node:vm').Script} script @param {number} sourceCrc
 */
function storeCodeLater(path, script, sourceCrc) {
  if (storeTrigger === 'never' || isLateThread()) return
  if (scriptsToStore.size === 0) {
    const { setFlagsFromString } = process.getBuiltinModule('node:v8')
    // V8 discards code that was not used during some collections, such as code that only runs at a start
    setFlagsFromString('--no-flush-bytecode')
    // Compiled code is accepted only with the flags with which it was compiled, and at a start there are none
    const storeWithStartFlags = () => {
      process.off('exit', storeWithStartFlags)
      setFlagsFromString('--flush-bytecode')
      withoutHeapFlags(storeCode)
    }
    // Flags apply to all threads, so threads store their code one after the other: in the build the main thread last,
    // otherwise first
    const { isMainThread } = process.getBuiltinModule('node:worker_threads')
    if (storeTrigger === undefined)
      setTimeout(storeWithStartFlags, isMainThread ? storeAfterMs : storeAfterMs * 2).unref()
    else if (!isMainThread) whenFileExists(storeTrigger, storeWithStartFlags)
    process.once('exit', storeWithStartFlags)
  }
  scriptsToStore.set(path, { script, sourceCrc })
}

/** @param {string} path @param {() => void} task */
function whenFileExists(path, task) {
  const timer = setInterval(() => {
    if (!existsSync(path)) return
    clearInterval(timer)
    task()
  }, triggerPollMs)
  timer.unref()
}

/** Writes the `.code` file of each script in `scriptsToStore`. */
function storeCode() {
  for (const [path, { script, sourceCrc }] of scriptsToStore) {
    const code = script.createCachedData()
    const header = Buffer.alloc(headerBytes)
    header.writeUInt32LE(sourceCrc, sourceCrcOffset)
    header.writeUInt32LE(crc32(code), codeCrcOffset)
    const draft = `${path}.code-${process.pid}`
    try {
      // Not synced, because a slow disk would block the thread. The checksum reveals a file that a crash has damaged
      const fd = openSync(draft, 'w')
      try {
        writeSync(fd, header)
        writeSync(fd, code)
      } finally {
        closeSync(fd)
      }
      renameSync(draft, `${path}.code`)
    } catch {
      // If nothing can be written here, starts take longer
    }
  }
  scriptsToStore.clear()
}
