// Switches systemd between the old services (Prometheus and Alertmanager) and Promhive (`ownUnit`), for `promhive
// migrate`. One side is enabled before the other is disabled, so a reboot during a migration brings a server back.
import { PromhiveError } from '../../core/base/errors.ts'
import type { Host } from '../../core/ports/host.ts'
import { nodeConfigFiles } from '../../server/prometheus/config-files.ts'
import { serverOf } from '../tool/api-client.ts'
import { blockOldUnits, unblockOldUnits } from './blocked-units.ts'
import type { Context } from './context.ts'
import { oldServices, ownUnit, type OldService, type Plan } from './plan.ts'

/**
 * How long a server may take to listen. It then responds with 503 while it replays its log, for up to `replayMsMax`.
 */
const listenMsMax = 2 * 60_000
const replayMsMax = 30 * 60_000
const pollMs = 250

const unitsOf = (services: readonly OldService[]): string[] => services.map(({ unit }) => unit)

export async function stopOld({ systemd }: Host, plan: Plan): Promise<void> {
  for (const { unit } of oldServices(plan)) await systemd.stop(unit)
}

/** Enables those old services that were enabled before the move, and disables Promhive. */
export async function enableOld({ systemd }: Host, plan: Plan): Promise<void> {
  await systemd.setEnabled(unitsOf(oldServices(plan).filter(({ isEnabled }) => isEnabled)), true)
  if ((await systemd.properties(ownUnit))['LoadState'] === 'loaded') await systemd.setEnabled([ownUnit], false)
}

export async function startOld(context: Context, plan: Plan): Promise<void> {
  // The Alertmanager comes first, because Prometheus sends alerts to it
  const services = oldServices(plan).toReversed()
  // The services must start even if something else fails, as on a full disk
  const failures: unknown[] = []
  const note = (thrown: unknown): void => void failures.push(thrown)
  await enableOld(context, plan).catch(note)
  await unblockOldUnits(context, plan).catch(note)
  await context.systemd.start(unitsOf(services)).catch(note)
  if (failures.length > 0) throw failures[0]

  for (const service of services) await untilReady(context, service.unit, service)
}

export const stopPromhive = ({ systemd }: Host): Promise<void> => systemd.stop(ownUnit)

export async function enablePromhive(host: Host, plan: Plan): Promise<void> {
  const { systemd } = host
  await blockOldUnits(host, plan)
  await systemd.setEnabled([ownUnit], true)
  // An old unit may have been removed since the move
  for (const { unit } of oldServices(plan))
    if ((await systemd.properties(unit))['UnitFileState'] === 'enabled') await systemd.setEnabled([unit], false)
}

export async function startPromhive(context: Context, plan: Plan): Promise<void> {
  await enablePromhive(context, plan)
  await context.systemd.start([ownUnit])
  for (const service of oldServices(plan)) await untilReady(context, ownUnit, service)
}

/** Waits until `unit` is ready at the URL of `service`. Promhive listens at the addresses of the old services. */
async function untilReady(context: Context, unit: string, service: OldService): Promise<void> {
  const { systemd, clock, print } = context
  // systemd gives each start of a unit a new id, so a changed id shows a restart
  const { InvocationID } = await systemd.properties(unit)
  const failure = async (what: string): Promise<PromhiveError> =>
    new PromhiveError('UNAVAILABLE', `${unit} ${what}. The end of its log:\n${await systemd.log(unit, 10)}`)

  const startMs = clock.monotonicMs()
  let hasResponded = false
  for (let polls = 1; ; polls++) {
    await context.sleep(pollMs)
    const status = await readinessOf(context, service)
    const now = await systemd.properties(unit)
    // With Restart=, a program that fails at each start seems to run most of the time
    if (now['SubState'] !== 'running' || now['InvocationID'] !== InvocationID) throw await failure('has ended')
    // 401 counts as ready, because the password may have changed since the move, which must not block the way back
    if (status === 200 || status === 401) return

    hasResponded ||= status === 503
    if (clock.monotonicMs() - startMs > (hasResponded ? replayMsMax : listenMsMax))
      throw await failure(`is not ready at ${service.url}`)
    if (polls % 100 === 0) print(`Still waiting for ${unit}. See: journalctl --follow --unit ${unit}`)
  }
}

/** The status of /-/ready; null without a response. */
async function readinessOf(context: Context, service: OldService): Promise<number | null> {
  const { base, options } = serverOf(service, nodeConfigFiles)
  const client = context.http.client(options)
  const response = await client
    .request({ method: 'GET', url: `${base}/-/ready`, timeoutMs: 5_000, bodyBytesMax: 1 << 20 })
    .catch(() => null)
  await client.close()
  return response?.status ?? null
}
