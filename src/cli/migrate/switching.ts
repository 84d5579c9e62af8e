// Switches systemd between the old services (Prometheus and Alertmanager) and Promhive (`promhiveUnit`), for `promhive
// migrate`. One side is enabled before the other is disabled, so a reboot during a migration brings a server back.
import { PromhiveError } from '../../core/base/errors.ts'
import type { Host } from '../../core/ports/host.ts'
import { nodeConfigFiles } from '../../server/prometheus/config-files.ts'
import { serverOf } from '../tool/api-client.ts'
import { blockOldUnits, unblockOldUnits } from './blocked-units.ts'
import type { Context } from './context.ts'
import { oldServices, promhiveUnit, type OldService, type Plan } from './plan.ts'

/**
 * How long a server may take to listen. It then responds with 503 while it replays its log, for up to `replayMsMax`.
 */
const listenMsMax = 2 * 60_000
const replayMsMax = 30 * 60_000
const pollMs = 250
const pollsPerReminder = 100
/** How many lines of a unit's log an error shows. */
const logLinesShown = 10

const unitsOf = (services: readonly OldService[]): string[] => services.map(({ unit }) => unit)

export async function stopOldServices({ systemd }: Host, plan: Plan): Promise<void> {
  for (const { unit } of oldServices(plan)) await systemd.stop(unit)
}

/** Enables those old services that were enabled before the move, and disables Promhive. */
export async function enableOldServices({ systemd }: Host, plan: Plan): Promise<void> {
  const formerlyEnabled = oldServices(plan).filter(({ isEnabled }) => isEnabled)
  await systemd.setEnabled(unitsOf(formerlyEnabled), true)

  const { LoadState } = await systemd.properties(promhiveUnit)
  if (LoadState === 'loaded') await systemd.setEnabled([promhiveUnit], false)
}

export async function startOldServices(context: Context, plan: Plan): Promise<void> {
  // The Alertmanager comes first, because Prometheus sends alerts to it
  const services = oldServices(plan).toReversed()
  // The services must start even if something else fails, as on a full disk
  const failures: unknown[] = []
  const recordFailure = (thrown: unknown): void => void failures.push(thrown)
  await enableOldServices(context, plan).catch(recordFailure)
  await unblockOldUnits(context, plan).catch(recordFailure)
  await context.systemd.start(unitsOf(services)).catch(recordFailure)
  if (failures.length > 0) throw failures[0]

  for (const service of services) await waitUntilReady(context, service.unit, service)
}

export const stopPromhive = ({ systemd }: Host): Promise<void> => systemd.stop(promhiveUnit)

export async function enablePromhive(host: Host, plan: Plan): Promise<void> {
  const { systemd } = host
  await blockOldUnits(host, plan)
  await systemd.setEnabled([promhiveUnit], true)
  // An old unit may have been removed since the move
  for (const { unit } of oldServices(plan)) {
    const { UnitFileState } = await systemd.properties(unit)
    if (UnitFileState === 'enabled') await systemd.setEnabled([unit], false)
  }
}

export async function startPromhive(context: Context, plan: Plan): Promise<void> {
  await enablePromhive(context, plan)
  await context.systemd.start([promhiveUnit])
  for (const service of oldServices(plan)) await waitUntilReady(context, promhiveUnit, service)
}

/** Waits until `unit` is ready at the URL of `service`. Promhive listens at the addresses of the old services. */
async function waitUntilReady(context: Context, unit: string, service: OldService): Promise<void> {
  const { systemd, clock, print } = context
  // systemd gives each start of a unit a new id, so a changed id shows a restart
  const { InvocationID } = await systemd.properties(unit)
  const failure = async (problem: string): Promise<PromhiveError> => {
    const log = await systemd.log(unit, logLinesShown)
    return new PromhiveError('UNAVAILABLE', `${unit} ${problem}. The end of its log:\n${log}`)
  }

  const startMs = clock.monotonicMs()
  let hasResponded = false
  for (let polls = 1; ; polls++) {
    await context.sleep(pollMs)
    const status = await fetchReadyStatus(context, service)
    const properties = await systemd.properties(unit)
    // With Restart=, a program that fails at each start seems to run most of the time
    if (properties['SubState'] !== 'running' || properties['InvocationID'] !== InvocationID)
      throw await failure('has ended')
    // 401 counts as ready, because the password may have changed since the move, which must not block the way back
    if (status === 200 || status === 401) return

    hasResponded ||= status === 503
    const waitMsMax = hasResponded ? replayMsMax : listenMsMax
    if (clock.monotonicMs() - startMs > waitMsMax) throw await failure(`is not ready at ${service.url}`)
    if (polls % pollsPerReminder === 0) print(`Still waiting for ${unit}. See: journalctl --follow --unit ${unit}`)
  }
}

/** The status of /-/ready; null without a response. */
async function fetchReadyStatus(context: Context, service: OldService): Promise<number | null> {
  const { base, options } = serverOf(service, nodeConfigFiles)
  const client = context.http.client(options)
  const response = await client
    .request({ method: 'GET', url: `${base}/-/ready`, timeoutMs: 5_000, bodyBytesMax: 1 << 20 })
    .catch(() => null)
  await client.close()
  return response?.status ?? null
}
