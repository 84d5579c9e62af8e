import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { join } from 'node:path'
import { unlessUnusable } from '../../base/file-errors.ts'

const bytesByUnit: Readonly<Record<string, number>> = {
  '': 1,
  B: 1,
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
  TiB: 2 ** 40,
}

/**
 * The memory limit of this process in bytes, determined like in Prometheus: the value of GOMEMLIMIT (`900MiB`, `off`),
 * otherwise a share of the memory of the container or machine. Infinity if there is neither.
 * @param share null: only GOMEMLIMIT counts.
 */
export function memoryLimit(share: number | null): number {
  const [, amount, unit = ''] = /^(\d+)([KMGT]iB|B|)$/.exec(process.env['GOMEMLIMIT'] ?? '') ?? []
  if (amount !== undefined) return Number(amount) * bytesByUnit[unit]!
  if (share === null || process.env['GOMEMLIMIT'] === 'off') return Infinity
  // process.constrainedMemory() is not used, because it takes a reservation (memory.soft_limit_in_bytes) for a limit
  return Math.floor(Math.min(totalmem(), cgroupLimit(textOrEmpty)) * share)
}

/** The lowest limit of the process's control group and its ancestors, such as a systemd slice. */
export function cgroupLimit(read: (path: string) => string): number {
  let lowest = Infinity
  // Each line is `id:controllers:/path/of/the/group`
  for (const [, controllers, group] of read('/proc/self/cgroup').matchAll(/^\d+:([^:\n]*):(\/.*)$/gm)) {
    const isVersion2 = controllers === ''
    const controlsMemory = isVersion2 || controllers!.split(',').includes('memory')
    const names = group!.split('/').filter((name) => name !== '')
    // With "..", the group is outside of the mounted hierarchy, whose limits then do not apply
    if (!controlsMemory || names.includes('..')) continue

    // Above memory.high, the kernel throttles the process almost to a halt
    const limitFiles = isVersion2 ? ['memory.max', 'memory.high'] : ['memory.limit_in_bytes']
    for (let depth = 0; depth <= names.length; depth++) {
      const directory = join('/sys/fs/cgroup', controllers!, ...names.slice(0, depth))
      for (const file of limitFiles) {
        // Without a limit, the file says "max" or is missing
        const limit = Number(read(join(directory, file))) || Infinity
        lowest = Math.min(lowest, limit)
      }
    }
  }
  return lowest
}

/** '' if the file is unusable: a container sees only some of the groups, and only Linux has any. */
function textOrEmpty(path: string): string {
  return unlessUnusable(() => readFileSync(path, 'utf8')) ?? ''
}
