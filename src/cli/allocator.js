// Limits the arenas of glibc's allocator in the servers. By default, each of Node's threads gets one, which keeps what the thread frees.
// glibc reads the limit only from the environment, when a process starts. The launchers of the package and the image set it; otherwise the
// process replaces itself with one that has it. This file runs on old versions of Node, so it uses nothing newer than Node 18.

/** With a single arena, storage workers would wait for each other. */
export const arenasMax = '2'

const servers = ['serve', 'try', 'alertmanager', 'pushgateway']
const restarted = 'PROMHIVE_RESTARTED'

/** Returns only if this process is to go on. Its id, arguments and standard streams stay the same. */
export function restartWithFewArenas() {
  const { env, argv, execArgv, execPath } = process
  // From version 2.39, glibc removes the limit if the binary of Node has capabilities, such as that for port 443
  if (restarted in env) return void delete env[restarted]
  const [command = 'serve'] = argv.slice(2)
  if (process.platform !== 'linux' || 'MALLOC_ARENA_MAX' in env || !(servers.includes(command) || command.startsWith('-'))) return
  // All other file descriptors would be closed, and a debugger would lose the process
  const hasDescriptors = process.channel !== undefined || 'LISTEN_FDS' in env || argv.some((word) => /\/(dev|proc\/self)\/fd\//.test(word))
  if (hasDescriptors || execArgv.length > 0) return
  // Node's permission model may forbid it
  if (Object.hasOwn(process, 'permission')) return
  process.execve?.(execPath, [execPath, ...argv.slice(1)], { ...env, MALLOC_ARENA_MAX: arenasMax, [restarted]: '1' })
}
