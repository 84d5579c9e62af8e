// Recognizes an exporter by its metrics, not by its port.
import { services } from '../../config/built-in-rules/service-files.ts'
import { messageOf } from '../../core/base/errors.ts'
import { defaultHttpClientOptions } from '../../core/model/http-options.ts'
import type { Http } from '../../core/ports/http.ts'

/** `prefix` begins the names of the exporter's own metrics. */
type KnownExporter = Readonly<{ job: string; port: number; prefix: string }>

export const nodeExporterPort = 9100

/** The exporters that have no folder in services/. */
const otherExporters: readonly KnownExporter[] = [
  { job: 'pushgateway', port: 9091, prefix: 'pushgateway_' },
  { job: 'windows', port: 9182, prefix: 'windows_' },
  { job: 'docker', port: 9323, prefix: 'engine_daemon_' },
  { job: 'process', port: 9256, prefix: 'namedprocess_' },
  { job: 'smartctl', port: 9633, prefix: 'smartctl_' },
  { job: 'dcgm', port: 9400, prefix: 'DCGM_' },
  { job: 'elasticsearch', port: 9114, prefix: 'elasticsearch_' },
  { job: 'rabbitmq', port: 15692, prefix: 'rabbitmq_' },
  { job: 'caddy', port: 2019, prefix: 'caddy_' },
]

/** The exporters that can pass on the metrics of others. */
const relayingJobs = ['pushgateway', 'node', 'windows']

/** The first match counts, so the relaying exporters come first. */
export function knownExporters(): KnownExporter[] {
  const all = [...services().map(({ name, port, prefix }) => ({ job: name, port, prefix })), ...otherExporters]
  const relaying = relayingJobs.flatMap((name) => all.filter(({ job }) => job === name))
  return [...new Set([...relaying, ...all])]
}

export const wellKnownPorts = (): number[] => knownExporters().map(({ port }) => port)

/** What an exporter's metrics show about it. */
export type ExporterIdentity = Readonly<{
  job: string
  /** The mount points for which the rules of `promhive init` alert. Null unless this is a node exporter. */
  disks: readonly string[] | null
}>

const probeTimeoutMs = 5_000
const bodyBytesMax = 32 << 20
/** Keeps a server's main thread from spending long on a large response. */
const inspectedLinesMax = 10_000

export const portOf = (url: URL): string => url.port || (url.protocol === 'https:' ? '443' : '80')

const nameAndLabels = /[a-z_:][\w:]*(\s*\{.*\}\s*|\s+)/
const sampleValue = /[-+]?((\d+(\.\d*)?|\.\d+)(e[-+]?\d+)?|inf(inity)?|nan)/
const optionalTimestamp = /(\s+-?\d+)?/
const sampleLine = new RegExp(`^${nameAndLabels.source}${sampleValue.source}${optionalTimestamp.source}$`, 'i')

/**
 * Whether a text is in Prometheus' exposition format. Handwritten exporters often leave out the TYPE lines. The first
 * lines must then be comments or samples.
 */
function isExposition(text: string): boolean {
  if (text.includes('\n# TYPE ')) return true

  const lines = text.split('\n', inspectedLinesMax).map((line) => line.trim())
  const content = lines.filter((line) => line !== '' && !line.startsWith('#'))
  return content.length > 0 && content.every((line) => sampleLine.test(line))
}

/** The job for the exporter at this URL, or why there is none. */
export async function identifyExporter(
  url: URL,
  http: Http,
  timeoutMs = probeTimeoutMs,
): Promise<ExporterIdentity | Readonly<{ problem: string }>> {
  const client = http.client({ ...defaultHttpClientOptions, followRedirects: false })
  try {
    const { status, body } = await client.request({
      method: 'GET',
      url: url.href,
      timeoutMs,
      bodyBytesMax,
    })
    if (status !== 200) return { problem: `${url.href} responds with HTTP status ${status}` }

    // The added line end lets the searches for a line's start match the first line too
    const text = `\n${new TextDecoder().decode(body)}`
    if (text.trimStart().startsWith('<')) return { problem: `${url.href} serves a web page, not metrics` }

    const knownExporter = knownExporters().find(({ prefix }) => text.includes(`\n${prefix}`))
    if (knownExporter !== undefined)
      return { job: knownExporter.job, disks: knownExporter.job === 'node' ? watchedDisks(text) : null }
    return isExposition(text)
      ? { job: `port-${portOf(url)}`, disks: null }
      : { problem: `${url.href} serves no metrics` }
  } catch (thrown) {
    return { problem: messageOf(thrown) }
  } finally {
    await client.close()
  }
}

/** The mount points of the writable file systems that are not in memory, from a node exporter's metrics. */
function watchedDisks(metrics: string): string[] {
  const writable = metrics.match(/^node_filesystem_readonly\{.*\} 0$/gm) ?? []
  const persistent = writable.filter((line) => !/fstype="(tmpfs|ramfs)"/.test(line))
  const mountPointLabel = /mountpoint="((?:\\.|[^"\\])*)"/
  const mountPoints = persistent.flatMap((line) => mountPointLabel.exec(line)?.[1] ?? [])
  return [...new Set(mountPoints)]
}
