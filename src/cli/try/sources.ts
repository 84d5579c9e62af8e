// Connects to the servers from which `promhive try` reads: a running Prometheus and, if one is given, a Grafana.
import { Cancel } from '../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { metricNameLabel } from '../../core/model/labels.ts'
import { equals } from '../../core/model/matcher.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { nodeHttp } from '../../core/ports/node/http/http.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import { gentleClient } from '../../analysis/trial/source/gentle-client.ts'
import { Prometheus } from '../../analysis/trial/source/prometheus.ts'
import { PrometheusSamples } from '../../analysis/trial/source/samples.ts'
import { serverOf } from '../tool/api-client.ts'
import { openGrafana } from '../tool/import-dashboards.ts'
import { toolIo } from '../tool/tool-io.ts'
import type { TrialSetup } from './assemble.ts'
import type { CommandLine } from './command-line.ts'
import { printNotice } from './terminal.ts'

export type Sources = Pick<TrialSetup, 'prometheus' | 'samples' | 'facts' | 'grafana'>

/** Rejects unless Prometheus answers queries and remote reads. */
export async function openSources({ url, flags, samplesMax }: CommandLine, clock: Clock): Promise<Sources> {
  const io = toolIo()
  const grafanaOptions = {
    url: flags.grafana,
    tokenFile: flags['grafana.token-file'],
    httpConfigFile: flags['grafana.http.config.file'],
  }
  const grafana = flags.grafana === '' ? null : openGrafana(grafanaOptions, io)

  const { base, options } = serverOf({ url, httpConfigFile: flags['http.config.file'] }, io)
  const http = nodeHttp({ environment: process.env, userAgent: `Promhive-trial/${buildInfo.version}` })
  const client = http.client(options)
  const onPause = (ms: number): void =>
    printNotice(`Prometheus is slow, so the trial pauses for ${Math.round(ms / 1000)} s.`)
  // `gentleClient` spaces the requests, and pauses while Prometheus is slow, to protect production
  const prometheus = new Prometheus(base, gentleClient(client, clock, onPause))
  // Fails early if the URL or the login is wrong
  await prometheus.get('query', { query: '1' })

  const samples = new PrometheusSamples(prometheus, samplesMax)
  await checkRemoteRead(samples, Math.floor(clock.nowMs()))

  // The facts are Prometheus' version, flags and settings
  const facts = await prometheus.facts()
  // The reader of samples must know Prometheus' external labels, because remote read adds them to each series
  samples.external = facts
  return { prometheus, samples, facts, grafana }
}

async function checkRemoteRead(samples: PrometheusSamples, nowMs: number): Promise<void> {
  try {
    await samples.read({ matchers: [equals(metricNameLabel, 'up')], startMs: nowMs, endMs: nowMs }, new Cancel())
  } catch (thrown) {
    const advice = 'Give the URL of a Prometheus itself, and let proxies pass POST /api/v1/read.'
    throw new PromhiveError(
      'UNAVAILABLE',
      `this server has no remote read, which a trial needs. ${advice}\n${messageOf(thrown)}`,
    )
  }
}
