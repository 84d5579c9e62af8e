// Makes glibc's allocator return its free pages to the system. By itself, it only shortens the end of its heap, so
// most of what a burst of queries or an ended thread has freed would stay with the process.

/** Null where the function is not available. Undefined until the first call, so that a quiet server never loads it. */
let mallocTrim: ((keptBytes: bigint) => number) | null | undefined

/** Stops this thread, and others that allocate, for some milliseconds. Does nothing with another C library. */
export function trimAllocator(): void {
  if (mallocTrim === undefined) mallocTrim = findMallocTrim()
  mallocTrim?.(0n)
}

function findMallocTrim(): NonNullable<typeof mallocTrim> | null {
  // Node would print that the module is experimental, in the middle of the server's log
  const { emitWarning } = process
  process.emitWarning = () => {}
  try {
    const thisProcess = null
    const signatures = { malloc_trim: { arguments: ['u64'], return: 'i32' } } as const
    return process.getBuiltinModule('node:ffi').dlopen(thisProcess, signatures).functions.malloc_trim
  } catch {
    // The C library is not glibc, or Node lacks the module or the permission for it
    return null
  } finally {
    process.emitWarning = emitWarning
  }
}
