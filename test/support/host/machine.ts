// A machine for quick tests of the commands that set up services. Its files are real, and are in a temporary directory.
// It has one user, sleeping takes no time, and a command can be killed before any of its changes.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { onTestFinished } from 'vitest'
import { toolPorts } from '../../../src/cli/tool/tool-io.ts'
import type { Disk } from '../../../src/core/ports/disk.ts'
import type { Host } from '../../../src/core/ports/host.ts'
import { FakeSystemd } from './systemd.ts'

export type FakeMachine = ReturnType<typeof fakeMachine>

/** Ends with the test. @param ports `run` stands for all programs that a command runs. */
export function fakeMachine(ports: Pick<Host, 'run'> & Partial<Pick<Host, 'http'>>) {
  const root = realpathSync(mkdtempSync(`${tmpdir()}/promhive-machine-`))
  for (const path of ['/etc/systemd/system', '/run', '/var/lib']) mkdirSync(root + path, { recursive: true })
  const systemd = new FakeSystemd(root)
  onTestFinished(async () => {
    await systemd.shutDown()
    rmSync(root, { recursive: true })
  })

  /** The space of each file system, by its mount point. Later entries hide earlier ones. */
  const mounts = new Map([[root, { freeBytes: 50 * 2 ** 30, totalBytes: 100 * 2 ** 30 }]])
  const mountPointOf = (path: string): string =>
    [...mounts.keys()].findLast((point) => `${realpathSync(path)}/`.startsWith(`${point}/`))!
  const disk: Disk = {
    ...toolPorts.disk,
    space: (path) => mounts.get(mountPointOf(path))!,
    // A killed command could not release a real lock, because its process is that of the test
    lock: () => ({ settled: Promise.resolve(), release() {} }),
  }

  let sleptMs = 0
  const host: Host = {
    root,
    isSuperuser: true,
    systemd,
    disk,
    http: toolPorts.http,
    clock: { nowMs: () => Date.now() + sleptMs, monotonicMs: () => sleptMs },
    async sleep(ms) {
      sleptMs += ms
      await nextTurn()
    },
    asUser: (_, work) => work(),
    mountPointOf: async (path) => mountPointOf(path),
    ...ports,
  }

  /** @param path without the root. */
  const write = (path: string, content: string | Uint8Array): void => {
    mkdirSync(dirname(root + path), { recursive: true })
    writeFileSync(root + path, content)
  }
  return { root, host, systemd, mounts, write }
}

/**
 * Runs a command, and kills it when it has made this number of changes through the host and begins the next one.
 * Returns that next change as text, or null if the command has ended before.
 */
export function killAfter(
  changes: number,
  host: Host,
  command: (host: Host) => Promise<unknown>,
): Promise<string | null> {
  let remaining = changes
  return killWhen(() => remaining-- <= 0, host, command)
}

/** Like `killAfter`. `isDue` is called before each change, and must not turn false again. */
export function killWhen(
  isDue: () => boolean,
  host: Host,
  command: (host: Host) => Promise<unknown>,
): Promise<string | null> {
  const killed = Promise.withResolvers<string>()

  const guarded = <T extends object>(port: T, changing: readonly (keyof T)[], whenKilled: () => unknown): T =>
    new Proxy(port, {
      get(_, name) {
        const member: unknown = port[name as keyof T]
        if (typeof member !== 'function') return member
        return (...args: unknown[]) => {
          if (!changing.includes(name as keyof T) || !isDue()) return member.apply(port, args)
          killed.resolve(`${String(name)} ${String(args[0])}`.replaceAll(host.root, ''))
          return whenKilled()
        }
      },
    })

  const hang = (): Promise<never> => new Promise(() => {})
  const systemd = guarded(host.systemd, ['start', 'stop', 'restart', 'setEnabled', 'reloadUnits'], hang)
  // A synchronous call cannot hang. The command may catch this error, but all its later changes fail too
  const disk = guarded(host.disk, ['write', 'rename', 'link', 'remove'], () => {
    throw new Error('killed')
  })
  const ended = command(guarded({ ...host, systemd, disk }, ['run'], hang)).then(() => null)
  return Promise.race([killed.promise, ended])
}
