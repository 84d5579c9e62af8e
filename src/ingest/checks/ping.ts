// Pings a host with the system's program, because Node has no sockets for ICMP. It works with the programs of iputils
// and BusyBox. The host counts as down only if the program says that it has tried; any other failure is the server's.
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { ProbeLimits } from '../../core/ports/prober.ts'
import type { ProgramResult, Programs } from '../../core/ports/programs.ts'
import type { PingCheck } from './definition.ts'
import type { CheckPorts } from './ports.ts'
import { down, notRun, probeMetrics, up, verdictOfFailure, type CheckResult, type Verdict } from './result.ts'

/** How much longer than its own timeout the program may take, as on a busy machine, before it is killed. */
const exitMarginMs = 5_000

/** The setting of Linux that lets all groups of users ping. */
export const pingSysctl = { name: 'net.ipv4.ping_group_range', value: '0 2147483647' } as const

type Reply = Verdict & Readonly<{ roundTripMs?: number }>

export async function checkPing(check: PingCheck, ports: CheckPorts, limits: ProbeLimits): Promise<CheckResult> {
  // The program gets an address, so that names are found, and fail, as in all other checks
  const lookup = await ports.prober.lookUp(check.host, limits)
  const resolveMs = lookup.phasesMs.resolve
  const { roundTripMs = 0, ...verdict }: Reply =
    verdictOfFailure(lookup) ?? (await ping(lookup.ip, ports.programs, limits.timeoutMs - resolveMs))
  return {
    ...verdict,
    metrics: [
      ...probeMetrics(lookup),
      ['probe_icmp_duration_seconds', resolveMs / 1000, ['phase', 'resolve']],
      ['probe_icmp_duration_seconds', roundTripMs / 1000, ['phase', 'rtt']],
    ],
  }
}

function ping(ip: string, programs: Programs, timeoutMs: number): Promise<Reply> {
  // Older programs take only whole seconds
  const waitSeconds = Math.max(1, Math.floor(timeoutMs / 1000))
  const call = {
    command: 'ping',
    args: ['-n', '-c', '1', '-W', String(waitSeconds), ip],
    environment: { LC_ALL: 'C' },
    timeoutMs: waitSeconds * 1000 + exitMarginMs,
  }
  return programs.run(call).then((result) => judge(ip, result, waitSeconds), explainFailedStart)
}

function judge(ip: string, { exitCode, output, errors }: ProgramResult, waitSeconds: number): Reply {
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

  const hasWaited = complaint === '' && /\b1 packets transmitted, 0 (packets )?received/.test(output)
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
