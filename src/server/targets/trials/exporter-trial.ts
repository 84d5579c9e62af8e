// Finds the exporter at an address, or those on the usual ports of a machine.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Http } from '../../../core/ports/http.ts'
import { addressOf, type HttpArgument } from '../argument.ts'
import { identifyExporter, knownExporters, nodeExporterPort, portOf, wellKnownPorts } from '../exporters.ts'
import { withAdvice } from './failure-advice.ts'
import type { Findings } from '../findings.ts'
import type { TargetRequest } from '../request.ts'
import type { NewTarget } from '../target-files.ts'

const installAdvice = 'On that machine, install prometheus-node-exporter, and let this machine reach its port.'

/** @param timeoutMs the target's own, if it has one. */
export async function tryExporters(
  argument: HttpArgument,
  request: TargetRequest & Readonly<{ formerJob: string | undefined }>,
  http: Http,
  timeoutMs: number | undefined,
): Promise<Findings> {
  const isMachine = argument.kind === 'machine'
  const urls = isMachine
    ? Array.from(
        new Set(request.ports ?? wellKnownPorts()),
        (port) => new URL(`http://${argument.url.host}:${port}/metrics`),
      )
    : [argument.url]
  if (urls.length === 0) throw new PromhiveError('BAD_REQUEST', '--ports names no port')

  // Each result has either the `job` for the exporter that has responded, or a `problem`
  const results = await Promise.all(
    urls.map(async (url) => ({ url, ...(await identifyExporter(url, http, timeoutMs)) })),
  )
  const found = results.filter((result) => 'job' in result)

  if (found.length === 0) {
    const failures = results.filter((result) => 'problem' in result)
    const { url, problem } = failures.find((failure) => Number(failure.url.port) === nodeExporterPort) ?? failures[0]!
    // The exporter may be added although it is down, so it keeps its job, or that is guessed from the port
    const usualExporter = knownExporters().find(({ port }) => port === Number(url.port))
    const job = request.job ?? request.formerJob ?? usualExporter?.job ?? `port-${portOf(url)}`
    const isNodeExporter = job === 'node' || usualExporter?.job === 'node'
    const checkAdvice = `To check only that it responds, add ${isMachine ? 'ping' : 'tcp'}://${addressOf(argument)}`
    const explained = isMachine ? `${problem}\n${installAdvice} ` : `${withAdvice(problem, url.href)}\n`
    return {
      problem: `${explained}For a web site, give its URL. ${checkAdvice}`,
      targets: [{ ...exporterTarget(url, job, request.name), detail: `${job}, down`, isNodeExporter }],
      warnings: [],
    }
  }

  const warnings: string[] = []
  if (isMachine && !found.some(({ job }) => job === 'node' || job === 'windows'))
    warnings.push(`No node exporter was found. ${installAdvice}`)

  const usable = found.filter(({ job }) => job !== 'pushgateway')
  const refusal = 'cannot add the Pushgateway: it needs a job with honor_labels in prometheus.yml'
  if (usable.length === 0) throw new PromhiveError('BAD_REQUEST', refusal)
  if (usable.length < found.length) warnings.push(refusal)
  if (request.job !== undefined && usable.length > 1) {
    const addresses = usable.map(({ url }) => url.host).join(', ')
    throw new PromhiveError('BAD_REQUEST', `cannot use one job for several exporters: add one of ${addresses}`)
  }

  const targets = usable.map(({ url, job, disks }) => ({
    ...exporterTarget(url, request.job ?? job, request.name),
    detail: request.job ?? job,
    disks,
    isNodeExporter: job === 'node',
  }))
  return { problem: null, targets, warnings }
}

/**
 * Warns if a site is really an exporter. People copy the URL of an exporter's start page from the browser, and that
 * page passes the check of a site.
 */
export async function warningsOfExporter(site: URL, http: Http): Promise<string[]> {
  if (site.port === '' || site.pathname !== '/') return []
  const url = new URL('/metrics', site)
  const isExporter = 'job' in (await identifyExporter(url, http))
  if (!isExporter) return []
  return [`Warning: a web site is only checked for being up. To collect the metrics that it serves, add ${url.href}`]
}

export function exporterTarget(url: URL, job: string, name: string | undefined): NewTarget {
  const labels = {
    job,
    instance: `${name ?? url.hostname}:${portOf(url)}`,
    ...(url.protocol === 'https:' && { __scheme__: 'https' }),
    ...(url.pathname !== '/metrics' && { __metrics_path__: url.pathname }),
  }
  return { address: addressOf({ kind: 'exporter', url }), labels }
}
