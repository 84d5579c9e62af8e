// Settings for glibc's allocator and V8 that make a server return memory to the system after a burst of queries. Both
// read them only when a process starts, so they are environment variables. The launchers of the package and the image
// set them. Otherwise the process restarts itself with them, by execve.
//
// This file is loaded before the version of Node is checked, so old versions must be able to parse it.

const allocatorSettings = {
  // By default, each thread gets an arena, which keeps what the thread frees. With a single one, workers would wait for
  // each other
  MALLOC_ARENA_MAX: '2',
  // By default, glibc raises both thresholds as large blocks are freed, and then keeps the memory of such blocks
  MALLOC_MMAP_THRESHOLD_: '131072',
  MALLOC_TRIM_THRESHOLD_: '1048576',
}
/** Limits the main thread's space for young objects. Other threads have `threadLimits`. */
const youngSpaceFlag = '--max-semi-space-size=4'

const servers = ['serve', 'start', 'try', 'alertmanager', 'pushgateway']
/** The variable that marks a process which has already restarted itself. */
const restartMarker = 'PROMHIVE_RESTARTED'

/**
 * The variables to add to the environment of a command. The user's own settings win.
 * @param {NodeJS.ProcessEnv} env
 * @returns {Record<string, string>}
 */
export function missingSettings(env, command = 'serve') {
  // Only servers get the settings. A flag in place of a command means `serve`
  if (!servers.includes(command) && !command.startsWith('-')) return {}
  const missing = Object.fromEntries(Object.entries(allocatorSettings).filter(([name]) => !env[name]))
  const options = env['NODE_OPTIONS'] ?? ''
  // V8 accepts both `-` and `_` in the names of its flags
  const setsYoungSpace = /semi.space/.test(options)
  return setsYoungSpace ? missing : { ...missing, NODE_OPTIONS: `${youngSpaceFlag} ${options}`.trim() }
}

/**
 * Does the same as `missingSettings` in a shell script whose first argument is the command. image/launcher.sh has a
 * copy.
 */
export const shellSettings = [
  `case \${1:-serve} in ${servers.join(' | ')} | -*)`,
  ...Object.entries(allocatorSettings).map(([name, value]) => `  export ${name}="\${${name}:-${value}}"`),
  `  case \${NODE_OPTIONS:-} in *semi?space*) ;; *) export NODE_OPTIONS="${youngSpaceFlag}\${NODE_OPTIONS:+ $NODE_OPTIONS}" ;; esac`,
  'esac',
].join('\n')

/**
 * Restarts the process if settings are missing, in which case this call does not return. The process keeps its id,
 * arguments and standard streams.
 */
export function applyMemorySettings() {
  restartWithSettings()

  // The flag has sized the main thread's heap by now, so reset it. Otherwise it would override the limits of other
  // threads, and make V8 refuse the cached compiled code
  const words = [...(process.env['NODE_OPTIONS'] ?? '').split(' '), ...process.execArgv]
  const effectiveFlag = words.findLast((word) => /max.semi.space/.test(word))
  if (effectiveFlag === youngSpaceFlag)
    process.getBuiltinModule('node:v8').setFlagsFromString('--max-semi-space-size=0')
}

function restartWithSettings() {
  const { env, argv, execArgv, execPath } = process
  // Restart only once, even if settings are still missing. From version 2.39, glibc removes its variables if the binary
  // of Node has capabilities, such as the one for binding port 443
  if (restartMarker in env) {
    delete env[restartMarker]
    return
  }

  const [, , command] = argv
  // These only print a text, which is not worth a second start of Node
  if (command === '--version' || command === '--help' || command === '-h') return
  const missing = missingSettings(env, command)
  if (process.platform !== 'linux' || Object.keys(missing).length === 0) return

  // execve would close the further file descriptors that the process has inherited: an IPC channel, sockets of
  // systemd, or a file such as /dev/fd/63 among the arguments
  const namesDescriptor = argv.some((word) => /\/(dev|proc\/self)\/fd\//.test(word))
  if (process.channel !== undefined || 'LISTEN_FDS' in env || namesDescriptor) return
  // Flags for Node may have started a debugger, which would lose the process
  if (execArgv.length > 0) return
  // Node's permission model may forbid execve
  if (Object.hasOwn(process, 'permission')) return

  process.execve?.(execPath, [execPath, ...argv.slice(1)], { ...env, ...missing, [restartMarker]: '1' })
}
