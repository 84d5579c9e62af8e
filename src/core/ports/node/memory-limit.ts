import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { join } from 'node:path'
import { ifUsable } from '../../base/file-errors.ts'

const units: Readonly<Record<string, number>> = { '': 1, B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 }

/**
 * The memory limit of this process in bytes, determined like in Prometheus: the value of GOMEMLIMIT (`900MiB`, `off`),
 * otherwise a share of the memory of the container or machine. Infinity if there is neither.
 * @param share null: only GOMEMLIMIT counts.
 */
export function memoryLimit(share: number | null): number {
  const set = /^(\d+)([KMGT]iB|B|)$/.exec(process.env['GOMEMLIMIT'] ?? '')
  if (set !== null) return Number(set[1]) * units[set[2]!]!
  if (share === null || process.env['GOMEMLIMIT'] === 'off') return Infinity
  // process.constrainedMemory() is not used, because it takes a reservation (memory.soft_limit_in_bytes) for a limit
  return Math.floor(Math.min(totalmem(), cgroupLimit(textOrEmpty)) * share)
}

/** The lowest limit of the process's control group and its ancestors, such as a systemd slice. */
export function cgroupLimit(read: (path: string) => string): number {
  let lowest = Infinity
  for (const [, controllers, group] of read('/proc/self/cgroup').matchAll(/^\d+:([^:\n]*):(\/.*)$/gm)) {
    const isVersion2 = controllers === ''
    const names = group!.split('/').filter((name) => name !== '')
    // With "..", the group is outside of the mounted hierarchy, whose limits then do not apply
    if (!(isVersion2 || controllers!.split(',').includes('memory')) || names.includes('..')) continue
    for (let depth = 0; depth <= names.length; depth++) {
      const directory = join('/sys/fs/cgroup', controllers!, ...names.slice(0, depth))
      // Above memory.high, the kernel throttles the process almost to a halt. Without a limit, the files say "max"
      for (const file of isVersion2 ? ['memory.max', 'memory.high'] : ['memory.limit_in_bytes'])
        lowest = Math.min(lowest, Number(read(join(directory, file))) || Infinity)
    }
  }
  return lowest
}

/** '' if the file is unusable: a container sees only some of the groups, and only Linux has any. */
function textOrEmpty(path: string): string {
  return ifUsable(() => readFileSync(path, 'utf8')) ?? ''
}
