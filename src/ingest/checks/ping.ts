// Pings a host with the system's program, because Node has no sockets for ICMP. It works with the programs of iputils
// and BusyBox. The host counts as down only if the program says that it has tried; any other failure is the server's.
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { ProbeLimits } from '../../core/ports/prober.ts'
import type { ProgramResult } from '../../core/ports/programs.ts'
import type { PingCheck } from './definition.ts'
import type { CheckPorts } from './ports.ts'
import { down, notRun, probeMetrics, up, verdictOfFailure, type CheckResult, type Verdict } from './result.ts'

/** How much longer than its own timeout the program may take, as on a busy machine, before it is killed. */
const exitMarginMs = 5_000

/** The setting of Linux that lets all groups of users ping. */
export const pingSysctl = { name: 'net.ipv4.ping_group_range', value: '0 2147483647' } as const

/**
 * iputils ends after as many responses as it was to send pings, and counts a router's redirect as one. So a run that
 * has only seen redirects is repeated with more pings, which leave time for the reply.
 */
const pingsPerRun = [1, 3, 12] as const
/** The least that older programs allow a user. */
const intervalSeconds = 0.2
/** Messages of routers after which the ping still travels on. */
const notice = /^From .*(Redirect|Source Quench)/im

type Reply = Verdict & Readonly<{ roundTripMs?: number }>

export async function checkPing(check: PingCheck, ports: CheckPorts, limits: ProbeLimits): Promise<CheckResult> {
  // The program gets an address, so that names are found, and fail, as in all other checks
  const lookup = await ports.prober.lookUp(check.host, limits)
  const resolveMs = lookup.phasesMs.resolve
  const { roundTripMs = 0, ...verdict }: Reply =
    verdictOfFailure(lookup) ?? (await ping(lookup.ip, ports, limits.timeoutMs - resolveMs))
  return {
    ...verdict,
    // The start of the program takes many times longer than a ping on a LAN
    ...(verdict.state === 'up' && { responseMs: roundTripMs }),
    metrics: [
      ...probeMetrics(lookup),
      ['probe_icmp_duration_seconds', resolveMs / 1000, ['phase', 'resolve']],
      ['probe_icmp_duration_seconds', roundTripMs / 1000, ['phase', 'rtt']],
    ],
  }
}

async function ping(ip: string, { programs, clock }: CheckPorts, timeoutMs: number): Promise<Reply> {
  const endMs = clock.monotonicMs() + timeoutMs
  for (const count of pingsPerRun) {
    const sendingMs = (count - 1) * intervalSeconds * 1000
    const remainingMs = count === 1 ? timeoutMs : endMs - clock.monotonicMs()
    if (count > 1 && remainingMs < sendingMs) break

    // Older programs take only whole seconds
    const waitSeconds = Math.max(1, Math.floor((remainingMs - sendingMs) / 1000))
    const interval = count === 1 ? [] : ['-i', String(intervalSeconds)]
    const call = {
      command: 'ping',
      args: ['-n', '-c', String(count), ...interval, '-W', String(waitSeconds), ip],
      environment: { LC_ALL: 'C' },
      timeoutMs: sendingMs + waitSeconds * 1000 + exitMarginMs,
    }
    const reply = await programs.run(call).then((result) => judge(ip, result, waitSeconds), explainFailedStart)
    if (reply !== null) return reply
  }
  return down('no reply', `${ip} has not replied, and a router only sends redirects`)
}

/** Null if the program has ended because of redirects. */
function judge(ip: string, { exitCode, output, errors }: ProgramResult, waitSeconds: number): Reply | null {
  if (exitCode === 0) {
    const roundTripMs = Number(/time[=<]([\d.]+) ms/.exec(output)?.[1] ?? 0)
    return { ...up(`${ip} replies in ${roundTripMs} ms`), roundTripMs }
  }

  const complaint = errors.trim().split('\n')[0]!
  const [refusal] = /^.*(socket: .*permi|are you root|lacking privilege).*$/im.exec(errors) ?? []
  if (refusal !== undefined) return noPermission(refusal)

  // Routers report this in the output, and this machine's routes as an error
  const [unreachable] = /^.*(unreachable|no route to host|cannot assign).*$/im.exec(`${output}\n${errors}`) ?? []
  if (unreachable !== undefined) return down('unreachable', unreachable.trim())

  // Such as "Time to live exceeded" or "Packet filtered"
  const rejection = output.split('\n').find((line) => line.startsWith('From ') && !notice.test(line))
  if (rejection !== undefined) return down('unreachable', rejection.trim())
  if (notice.test(output) && /\+\d+ errors/.test(output)) return null

  const hasWaited = complaint === '' && /\b[1-9]\d* packets transmitted, 0 (packets )?received/.test(output)
  if (hasWaited) return down('no reply', `${ip} has not replied within ${waitSeconds} s`)
  return notRun('ping cannot run', complaint || `ping has ended with code ${exitCode}`)
}

function explainFailedStart(thrown: unknown): Verdict {
  const { code } = ((thrown instanceof PromhiveError ? thrown.cause : thrown) ?? {}) as Readonly<{ code?: string }>
  if (code === 'ENOENT') return notRun('ping is not installed', 'install the package iputils-ping, or iputils')
  // The kernel refuses to start a program whose file demands a capability that this process must not have
  if (code === 'EPERM') return noPermission(messageOf(thrown))
  return notRun('ping cannot run', messageOf(thrown))
}

function noPermission(complaint: string): Verdict {
  const remedy = `allow it with the sysctl ${pingSysctl.name}='${pingSysctl.value}'`
  return notRun('no permission to ping', `${complaint}; ${remedy}`)
}
