// Switches systemd between the old services (Prometheus and Alertmanager) and Promhive (`ownUnit`), for `promhive
// migrate`. One side is enabled before the other is disabled, so a reboot during a migration brings a server back.
import { existsSync } from 'node:fs'
import { PromhiveError } from '../../base/errors.ts'
import { nodeConfigFiles } from '../../server/prometheus/config-files.ts'
import { serverOf } from '../tool/api-client.ts'
import { sleep, toolPorts } from '../tool/tool-io.ts'
import { oldServices, ownUnit, type OldService, type Plan } from './plan.ts'
import { run, systemctl, unitProperties } from './system.ts'
import { say } from './terminal.ts'

const { clock } = toolPorts
/**
 * How long a server may take to listen. It then responds with 503 while it replays its log, for up to `replayMsMax`.
 */
const listenMsMax = 2 * 60_000
const replayMsMax = 30 * 60_000
const stopMsMax = 10 * 60_000
const pollMs = 250

export async function stopOld(plan: Plan): Promise<void> {
  for (const { unit } of oldServices(plan)) await stop(unit)
}

export async function startOld(plan: Plan): Promise<void> {
  // The Alertmanager comes first, because Prometheus sends alerts to it
  const services = oldServices(plan).toReversed()
  // Both are started before anything else can fail
  await start(services.map(({ unit }) => unit))
  for (const { unit, isEnabled } of services) if (isEnabled) await systemctl('enable', '--no-reload', unit)
  if ((await unitProperties(ownUnit))['LoadState'] === 'loaded') await systemctl('disable', '--no-reload', ownUnit)
  await systemctl('daemon-reload')
  for (const service of services) await untilReady(service.unit, service)
}

export const stopPromhive = (): Promise<void> => stop(ownUnit)

export async function startPromhive(plan: Plan): Promise<void> {
  await systemctl('enable', ownUnit)
  await start([ownUnit])
  await run(['systemctl', 'disable', ...oldServices(plan).map(({ unit }) => unit)])
  for (const service of oldServices(plan)) await untilReady(ownUnit, service)
}

async function start(units: readonly string[]): Promise<void> {
  // After several failures, systemd refuses further starts
  for (const unit of units)
    if ((await unitProperties(unit))['ActiveState'] === 'failed') await systemctl('reset-failed', unit)
  await run(['systemctl', 'start', ...units])
}

async function stop(unit: string): Promise<void> {
  const { ActiveState, MainPID } = await unitProperties(unit)
  if (ActiveState !== 'inactive' && ActiveState !== 'failed') await systemctl('stop', unit)

  // Debian's units give up after 20 seconds, and leave the process running
  const deadlineMs = clock.monotonicMs() + stopMsMax
  while (existsSync(`/proc/${MainPID}`)) {
    if (clock.monotonicMs() > deadlineMs)
      throw new PromhiveError('UNAVAILABLE', `process ${MainPID} of ${unit} does not end`)
    await sleep(pollMs)
  }
}

/** Waits until `unit` is ready at the URL of `service`. Promhive listens at the addresses of the old services. */
async function untilReady(unit: string, service: OldService): Promise<void> {
  const { InvocationID } = await unitProperties(unit)
  const failure = async (what: string): Promise<PromhiveError> => {
    const log = await run(['journalctl', '--quiet', '--output=cat', '--lines=10', `--unit=${unit}`]).catch(() => null)
    return new PromhiveError('UNAVAILABLE', `${unit} ${what}. The end of its log:\n${log?.stdout.trimEnd() ?? ''}`)
  }

  const startMs = clock.monotonicMs()
  let hasResponded = false
  for (let polls = 1; ; polls++) {
    await sleep(pollMs)
    const status = await readinessOf(service)
    const now = await unitProperties(unit)
    // With Restart=, a program that fails at each start seems to run most of the time
    if (now['SubState'] !== 'running' || now['InvocationID'] !== InvocationID) throw await failure('has ended')
    // 401 counts as ready, because the password may have changed since the move, which must not block the way back
    if (status === 200 || status === 401) return

    hasResponded ||= status === 503
    if (clock.monotonicMs() - startMs > (hasResponded ? replayMsMax : listenMsMax))
      throw await failure(`is not ready at ${service.url}`)
    if (polls % 100 === 0) say(`Still waiting for ${unit}. See: journalctl --follow --unit ${unit}`)
  }
}

/** The status of /-/ready; null without a response. */
async function readinessOf(service: OldService): Promise<number | null> {
  const { base, options } = serverOf(service, nodeConfigFiles)
  const client = toolPorts.http.client(options)
  const response = await client
    .request({ method: 'GET', url: `${base}/-/ready`, timeoutMs: 5_000, bodyBytesMax: 1 << 20 })
    .catch(() => null)
  await client.close()
  return response?.status ?? null
}
