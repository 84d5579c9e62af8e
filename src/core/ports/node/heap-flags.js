// Sets the flags of V8's heap and compilers for each kind of process. V8 accepts cached compiled code only with the
// flags that it was compiled with, so this file can also restore the defaults for a while.

/**
 * How much a heap may grow between two full collections. By default, V8 would collect the heap of a quiet process after
 * every few megabytes.
 */
export const growthPercent = 50

// V8 flags for a process that moves and keeps much data. Each pair is the flag to set, and the flag that restores V8's
// default
const dataFlags = /** @type {const} */ ([
  // Buffers of sockets are allocated and freed by the megabyte. Without this flag, V8 collects the whole heap for every
  // 64 MiB of them
  ['--external-memory-accounted-in-global-limit', '--no-external-memory-accounted-in-global-limit'],
  // After a burst, the main thread frees memory later, and with a single collection.
  // By default, V8 begins after thirty seconds to mark all living objects twice, which costs as much as ten seconds of
  // scraping
  ['--gc-memory-reducer-start-delay-ms=120000', '--gc-memory-reducer-start-delay-ms=30000'],
  ['--memory-reducer-gc-count=1', '--memory-reducer-gc-count=2'],
  // By default, V8 keeps the shape of a class without instances for only two collections: see keep-compiled-code.ts
  ['--retain-maps-for-n-gc=1000000', '--retain-maps-for-n-gc=2'],
])
/** For a process that should stay small: the space for young objects does not grow any more. */
const smallFlags = /** @type {const} */ ([['--semi-space-growth-factor=1', '--semi-space-growth-factor=2']])
/**
 * For a light process: one that should stay small, and does little work. V8's larger optimizing compiler, TurboFan,
 * takes 4 MB of code, and up to 10 MB for each run. The smaller one, Maglev, takes a few megabytes for each function
 * that is being optimized, and there are many of them when the first work arrives. With these flags, only functions
 * that are called very often are optimized.
 */
const lightFlags = /** @type {const} */ ([
  ['--no-turbofan', '--turbofan'],
  ['--invocation-count-for-maglev=5000', '--invocation-count-for-maglev=400'],
])
let isLight = false

// These modules are loaded only by threads that need them
const v8 = () => process.getBuiltinModule('node:v8')
const threads = () => process.getBuiltinModule('node:worker_threads')
/** The growth percentage that lets V8 choose, which is its default. */
const automaticGrowth = 0
/** @param {number} percent */
const setGrowth = (percent) => v8().setFlagsFromString(`--heap-growing-percent=${percent}`)

/**
 * Turns off V8's memory reducer for threads that are started afterwards, so they do not shrink their heaps after a
 * burst, such as their start. In a storage worker, the next snapshot makes V8 collect the heap anyway. This flag does
 * not affect whether V8 accepts compiled code.
 */
export function setThreadFlags() {
  v8().setFlagsFromString('--no-memory-reducer')
}

/**
 * The resource limits of a worker thread. During a burst of queries, V8 would let the space for young objects grow to
 * more than 100 MB in each thread, and the dead buffers that wait for its next collection grow with it.
 * Half of this size costs large aggregations up to a fifth more CPU. Node's --max-semi-space-size overrides the limit.
 */
export const threadLimits = { maxYoungGenerationSizeMb: 24 }

/**
 * To be called when the program has been loaded. V8 accepts compiled code, even that of Node's own modules, only with
 * the flags with which it was compiled. A thread that starts with other flags takes three times as long.
 */
export function setHeapFlags() {
  for (const [flag] of dataFlags) v8().setFlagsFromString(flag)
  setGrowth(growthPercent)
  threads().setEnvironmentData('hasHeapFlags', true)
}

/** Whether this is a thread that was started after flags were set, so that V8 refuses even valid compiled code. */
export const isLateThread = () => !threads().isMainThread && threads().getEnvironmentData('hasHeapFlags') === true

/** Sets flags for a small process. An Alertmanager with ten thousand alerts then needs 200 MiB less. */
export function setSmallHeapFlags() {
  for (const [flag] of smallFlags) v8().setFlagsFromString(flag)
  setGrowth(growthPercent)
  threads().setEnvironmentData('hasHeapFlags', true)
}

/** To be called first, so that no function is optimized while the program is loaded. */
export function setLightFlags() {
  isLight = true
  for (const [flag] of lightFlags) v8().setFlagsFromString(flag)
}

/**
 * For a command that has loaded all its code, and works for about a second. TurboFan would add a third to its CPU time,
 * for code that is ready too late.
 */
export function setShortRunFlags() {
  v8().setFlagsFromString('--no-turbofan')
}

/**
 * Runs a task without the flags of a light process, so that V8 accepts compiled code.
 * Other processes set their flags later, and must not change them here, because flags apply to all threads.
 * @template T
 * @param {() => T} task
 * @returns {T}
 */
export function withoutLightFlags(task) {
  return isLight ? withoutHeapFlags(task) : task()
}

/**
 * Runs a task with V8's default flags. Asks V8 which flags are set, because a built program has a copy of this file,
 * which does not know what was set through the original.
 * @template T
 * @param {() => T} task
 * @returns {T}
 */
export function withoutHeapFlags(task) {
  const originalTag = v8().cachedDataVersionTag()
  setGrowth(automaticGrowth)

  // Resets each group. V8's tag is a hash of all flags, so it changes only if the group was set
  const groupsToRestore = []
  for (const group of [dataFlags, smallFlags, lightFlags]) {
    const tag = v8().cachedDataVersionTag()
    for (const [, defaultFlag] of group) v8().setFlagsFromString(defaultFlag)
    if (v8().cachedDataVersionTag() !== tag) groupsToRestore.push(group)
  }

  try {
    return task()
  } finally {
    for (const group of groupsToRestore) for (const [flag] of group) v8().setFlagsFromString(flag)
    // V8 cannot report a flag's value, and garbage-limit.ts may have set any percentage. So try each until the tag,
    // which depends on all flags, is as before
    for (let percent = 1; percent <= growthPercent && v8().cachedDataVersionTag() !== originalTag; percent++)
      setGrowth(percent)
  }
}
