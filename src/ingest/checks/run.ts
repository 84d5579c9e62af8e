// Runs a check once. The server does so at each scrape, and `promhive add` for its first try.
import { defaultHttpClientOptions, type HttpClientOptions } from '../../core/model/http-options.ts'
import type { ProbeLimits } from '../../core/ports/prober.ts'
import type { NetworkCheck, TcpCheck, TlsCheck } from './definition.ts'
import { checkPage } from './http.ts'
import { checkPing } from './ping.ts'
import type { CheckPorts } from './ports.ts'
import { describeCertificate, probeMetrics, up, verdictOfFailure, type CheckResult } from './result.ts'

export type { CheckPorts }
/** `http` has the settings of the check's job, such as a proxy or certificate authorities. */
export type CheckSettings = ProbeLimits & Readonly<{ http?: HttpClientOptions }>

/** Never rejects. */
export async function runCheck(check: NetworkCheck, ports: CheckPorts, settings: CheckSettings): Promise<CheckResult> {
  const startMs = ports.clock.monotonicMs()
  const result = await runByKind(check, ports, settings)
  const seconds = (result.responseMs ?? ports.clock.monotonicMs() - startMs) / 1000
  return { ...result, metrics: [['probe_duration_seconds', seconds], ...result.metrics] }
}

function runByKind(check: NetworkCheck, ports: CheckPorts, settings: CheckSettings): Promise<CheckResult> {
  const { http = defaultHttpClientOptions } = settings
  if (check.kind === 'ping') return checkPing(check, ports, settings)
  return check.kind === 'http' ? checkPage(check, ports, http, settings) : checkPort(check, ports, http, settings)
}

async function checkPort(
  check: TcpCheck | TlsCheck,
  { prober }: CheckPorts,
  options: HttpClientOptions,
  limits: ProbeLimits,
): Promise<CheckResult> {
  const tls = check.kind === 'tls' ? { options, isInsecure: check.isInsecure } : null
  const probe = await prober.connect({ host: check.host, port: check.port }, tls, limits)
  const verdict = verdictOfFailure(probe) ?? up(`accepts connections${describeCertificate(probe)}`)
  return { ...verdict, metrics: probeMetrics(probe) }
}
