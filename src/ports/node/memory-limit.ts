import { totalmem } from 'node:os'

const units: Readonly<Record<string, number>> = { '': 1, B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 }

/**
 * The memory limit of this process in bytes, determined like in Prometheus: the value of GOMEMLIMIT (`900MiB`, `off`), otherwise a share of
 * the memory of the container or machine. Infinity if there is neither.
 * @param share null: only GOMEMLIMIT counts.
 */
export function memoryLimit(share: number | null): number {
  const set = /^(\d+)([KMGT]iB|B|)$/.exec(process.env['GOMEMLIMIT'] ?? '')
  if (set !== null) return Number(set[1]) * units[set[2]!]!
  if (share === null || process.env['GOMEMLIMIT'] === 'off') return Infinity
  return Math.floor(Math.min(totalmem(), process.constrainedMemory() || Infinity) * share)
}
