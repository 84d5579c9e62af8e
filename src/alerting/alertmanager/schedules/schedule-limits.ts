// Bounds the number and the cost of schedules. Only additions are checked, because all peers must agree on the rest.
import { encodeSilence, silenceBytes, type MeshSilence } from '../../../../protocols/alertmanager/silence.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { tenantsKey } from '../silence-tenants.ts'
import { versionOf, type Version } from '../silences.ts'

export const scheduleLimits = {
  runningMax: 500,
  /** Includes ended schedules, whose records stay so that they cannot return. */
  recordsMax: 10_000,
  /** One tenant's share of these two numbers, and of the memory. */
  tenantShare: 1 / 5,
  /** Size of a record, with its matchers, comment and annotations. */
  recordBytesMax: 8 << 10,
  /** The share of the silences' memory that schedules may need. The rest stays free for an emergency. */
  memoryShare: 1 / 2,
  /** The same limit if there is much memory. It keeps the state small enough for an exchange between peers. */
  memoryBytesMax: 64 << 20,
  /** An expired occurrence is kept for at most about this many further windows. */
  keptWindows: 10,
  /** Only this many of the next windows can be skipped. */
  skippableWindows: 100,
} as const

export type CountedRecord = Version & Readonly<{ isRunning: boolean }>

/** A running schedule also has a current and a next occurrence, and the expired ones. Each is about as large. */
function memoryOf({ memoryBytes, isRunning }: CountedRecord): number {
  return isRunning ? (3 + scheduleLimits.keptWindows) * memoryBytes : memoryBytes
}

/**
 * @param memoryBytesMax for all silences.
 * @throws PromhiveError BAD_REQUEST
 */
export function checkRoom(
  added: MeshSilence,
  others: readonly CountedRecord[],
  { tenantLabel, memoryBytesMax }: Readonly<{ tenantLabel: string; memoryBytesMax: number }>,
): void {
  const { runningMax, recordsMax, tenantShare, recordBytesMax, memoryShare } = scheduleLimits
  const refuse = (why: string): never => {
    throw new PromhiveError('BAD_REQUEST', `cannot add the schedule: ${why}`)
  }
  const allowedBytes = Math.min(memoryBytesMax * memoryShare, scheduleLimits.memoryBytesMax)
  const check = (records: readonly CountedRecord[], share: number, whose: string): void => {
    if (records.filter(({ isRunning }) => isRunning).length > runningMax * share)
      refuse(`${whose} may have at most ${runningMax * share} schedules`)
    if (records.length > recordsMax * share)
      refuse(`${whose} may have at most ${recordsMax * share} schedules, including ended ones`)

    const bytesMax = allowedBytes * share
    if (records.reduce((sum, record) => sum + memoryOf(record), 0) > bytesMax)
      refuse(`the schedules of ${whose} would need more than ${(bytesMax / 2 ** 20).toFixed(1)} MiB of memory`)
  }

  const bytes = silenceBytes(added)
  if (bytes > recordBytesMax) refuse(`it has ${bytes} bytes (limit: ${recordBytesMax} bytes)`)

  const all = [...others, { ...versionOf(added, encodeSilence(added)), isRunning: true }]
  check(all, 1, 'an Alertmanager')

  const tenantsOf = ({ silence }: MeshSilence): string => tenantsKey(silence.matcherSets, tenantLabel)
  const tenants = tenantsOf(added)
  if (tenants === '') return
  const ofTenants = all.filter(({ mesh }) => tenantsOf(mesh) === tenants)
  check(ofTenants, tenantShare, 'a tenant')
}
