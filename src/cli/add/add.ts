// `promhive add` and `promhive remove`, which manage scrape targets as files (target-files.ts). The argument is one of:
// - a site: a URL that is only probed for being up;
// - an exporter: the address of one metrics endpoint;
// - a machine: a host on whose usual ports exporters are looked for.
//
// A new target is contacted first, so that a typing error is reported now and not by an alert.
//
// A target's name is its `instance` label. The nodes of a hive share the target files, so a loopback address can be
// listed once for each node. The label `__promhive_node__` says for which.
import { nodeLabelName } from '../../../cluster/placement/work-item.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { ScrapeJob } from '../../config/scrape-config.ts'
import { isLoopbackUrl } from '../../core/model/net/url.ts'
import { describeDisks, identifyExporter, knownExporters, nodeExporterPort, portOf } from '../init/exporters.ts'
import { sitesJob } from '../init/prometheus-file.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { addressOf, isName, parseArgument, type Argument } from './argument.ts'
import { checkSite } from './site-check.ts'
import { TargetFiles, type ListedTarget, type NewTarget } from './target-files.ts'

export type AddFlags = Readonly<{
  directory?: string
  name?: string
  job?: string
  /** The ports on which a machine's exporters are looked for. */
  ports: readonly number[]
  /** Adds the target even if it fails the check. */
  force?: true
}>

/** For the user: `detail` is the result of the check, and `disks` a node exporter's mount points that have alerts. */
type CheckedTarget = NewTarget & Readonly<{ detail: string; disks?: readonly string[] | null }>

export async function add(text: string, flags: AddFlags, io: ToolIo): Promise<void> {
  const argument = parseArgument(text)
  const files = new TargetFiles(flags.directory, io)
  const kind = argument.kind === 'site' ? 'sites' : 'machines'

  // The rules that `promhive init` writes tell sites from exporters by the job label
  if (flags.job !== undefined && (kind === 'sites' || flags.job === sitesJob))
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot use --job=${flags.job}: all web sites, and only they, have the job ${sitesJob}`,
    )

  // Called for exporters too, because it throws if no job reads the files of this kind
  const job = files.jobOf(kind)
  // In a hive, a target on loopback means this node's machine, on which it is checked. Null for all other targets
  const nodeName = isLoopbackUrl(argument.url.href) ? files.nodeName : null
  // Without --name, such an exporter is named after the node
  const exporterFlags = nodeName === null ? flags : { name: nodeName, ...flags }
  const checked =
    kind === 'sites'
      ? [await checkSiteTarget(addressOf(argument), job, flags)]
      : await findExporters(argument, exporterFlags, io)
  const targets = nodeName === null ? checked : checked.map((target) => withNodeLabel(target, nodeName))

  const listed = files.list()
  for (const target of targets) {
    // The path is '' for a target that uses its job's metrics path, both here and in `listed`
    const { instance, __metrics_path__: path = '' } = target.labels
    // Another node's target is no duplicate
    const isOfOtherNode = (other: ListedTarget): boolean => {
      if (nodeName === null) return false
      if (other.node !== null) return !files.isOwnNode(other.node)
      // Releases up to 0.9 wrote no node label, but named an added exporter after its node. So such an exporter is
      // another node's if it has a name of its own, and that is not the name of the new target.
      const hasOtherName = other.instance !== other.address && other.instance !== instance
      return kind === 'machines' && files.isAdded(other) && hasOtherName
    }
    const existing = listed
      .filter((other) => !isOfOtherNode(other))
      .find(({ address, metricsPath }) => address === target.address && metricsPath === path)
    const sameNamed = listed.find((other) => other.instance === instance)

    if (existing !== undefined) {
      reportExisting(existing, target, flags, io)
    } else if (sameNamed !== undefined) {
      throw nameIsTaken(sameNamed)
    } else {
      const file = files.write(kind, target)
      io.print(`Added ${instance} (${target.detail}) in ${file}`)
    }

    for (const line of describeDisks(existing?.instance ?? instance, target.disks ?? null)) io.printError(line)
  }

  if (kind === 'sites') await warnOfExporter(argument.url, io)
}

function withNodeLabel(target: CheckedTarget, nodeName: string): CheckedTarget {
  return { ...target, labels: { ...target.labels, [nodeLabelName]: nodeName } }
}

function nameIsTaken({ instance, address, node, file }: ListedTarget): Error {
  const onNode = node === null ? '' : ` on ${node}`
  const problem = `cannot add ${instance}: it is the name of ${address}${onNode} in ${file}`
  return new PromhiveError('BAD_REQUEST', `${problem}. If this is another target, give another --name`)
}

/** Says that the target is listed already, and which of the flags therefore have no effect. */
function reportExisting(existing: ListedTarget, { labels }: NewTarget, flags: AddFlags, io: ToolIo): void {
  io.print(`${existing.instance} is already in ${existing.file}`)
  if (flags.name !== undefined && existing.instance !== labels.instance)
    io.printError(`${existing.instance} keeps its name. To rename it, remove it first.`)
  if (flags.job !== undefined && existing.job !== flags.job)
    io.printError(`${existing.instance} keeps its job. To change it, remove it first.`)

  const nodeName = labels[nodeLabelName]
  if (nodeName === undefined) return
  const namesNoNode = existing.node === null && !existing.instance.startsWith(`${nodeName}:`)
  if (namesNoNode)
    io.printError(
      `${existing.instance} may mean another machine of the hive. To choose this one, give it the label ${nodeLabelName}: ${JSON.stringify(nodeName)}`,
    )
}

/**
 * Warns if the site is really an exporter. People copy the URL of an exporter's start page from the browser, and that
 * page passes the check of a site.
 */
async function warnOfExporter(site: URL, io: ToolIo): Promise<void> {
  if (site.port === '' || site.pathname !== '/') return
  const url = new URL('/metrics', site)
  const identity = await identifyExporter(url, toolPorts.http)
  const isExporter = 'job' in identity
  if (isExporter)
    io.printError(
      `Warning: a web site is only checked for being up. To collect the metrics that it serves, add ${url.href}`,
    )
}

const failedCheck = (address: string, why: string): Error =>
  new PromhiveError('UNAVAILABLE', `cannot add ${address}: ${why}\nTo add it anyway, give --force.`)

async function checkSiteTarget(address: string, job: ScrapeJob, flags: AddFlags): Promise<CheckedTarget> {
  const { isUp, detail } = await checkSite(address, job, toolPorts.http)
  if (!isUp && !flags.force) throw failedCheck(address, detail)
  return { address, labels: { instance: flags.name ?? address }, detail: isUp ? detail : 'down' }
}

/** Finds the exporter at an address, or those on the usual ports of a machine. */
async function findExporters(argument: Argument, flags: AddFlags, io: ToolIo): Promise<CheckedTarget[]> {
  const isMachine = argument.kind === 'machine'
  const urls = isMachine
    ? Array.from(new Set(flags.ports), (port) => new URL(`http://${argument.url.host}:${port}/metrics`))
    : [argument.url]
  if (urls.length === 0) throw new PromhiveError('BAD_REQUEST', '--ports names no port')

  // Each result has either the `job` for the exporter that has responded, or a `problem`
  const results = await Promise.all(
    urls.map(async (url) => ({ url, ...(await identifyExporter(url, toolPorts.http)) })),
  )
  const found = results.filter((result) => 'job' in result)
  const advice = 'On that machine, install prometheus-node-exporter, and let this machine reach its port.'

  if (found.length === 0) {
    const failures = results.filter((result) => 'problem' in result)
    const { url, problem } = failures.find((failure) => Number(failure.url.port) === nodeExporterPort) ?? failures[0]!
    const machineAdvice = isMachine ? `${advice} ` : ''
    if (!flags.force)
      throw failedCheck(addressOf(argument), `${problem}\n${machineAdvice}For a web site, give its URL.`)

    // With --force, the exporter is added although it is down, and its job is guessed from the port
    const usualExporter = knownExporters.find(({ port }) => port === Number(url.port))
    const job = flags.job ?? usualExporter?.job ?? `port-${portOf(url)}`
    return [{ ...exporterTarget(url, job, flags.name), detail: `${job}, down` }]
  }

  if (isMachine && !found.some(({ job }) => job === 'node' || job === 'windows'))
    io.printError(`No node exporter was found. ${advice}`)

  const usable = found.filter(({ job }) => job !== 'pushgateway')
  const refusal = 'cannot add the Pushgateway: it needs a job with honor_labels in prometheus.yml'
  if (usable.length === 0) throw new PromhiveError('BAD_REQUEST', refusal)
  if (usable.length < found.length) io.printError(refusal)
  if (flags.job !== undefined && usable.length > 1) {
    const addresses = usable.map(({ url }) => url.host).join(', ')
    throw new PromhiveError('BAD_REQUEST', `cannot use --job for several exporters: add one of ${addresses}`)
  }

  return usable.map(({ url, job, disks }) => ({
    ...exporterTarget(url, flags.job ?? job, flags.name),
    detail: flags.job ?? job,
    disks,
  }))
}

function exporterTarget(url: URL, job: string, name: string | undefined): NewTarget {
  const labels = {
    job,
    instance: `${name ?? url.hostname}:${portOf(url)}`,
    ...(url.protocol === 'https:' && { __scheme__: 'https' }),
    ...(url.pathname !== '/metrics' && { __metrics_path__: url.pathname }),
  }
  return { address: addressOf({ kind: 'exporter', url }), labels }
}

/**
 * Returns a test for the targets that the argument of `remove` selects, by their address or their name. A machine
 * matches on all ports, and the URL of an exporter only with its path.
 * @param argument the parsed `text`; null if that is only the name of a machine.
 */
function targetFilter(text: string, argument: Argument | null): (target: ListedTarget) => boolean {
  const names = argument === null ? [text] : [text, addressOf(argument)]
  const isMachine = argument === null || argument.kind === 'machine'
  const path = argument?.kind === 'exporter' && text.includes('://') ? argument.url.pathname : null
  const withoutPort = (name: string): string => name.replace(/:\d+$/, '')

  return ({ address, instance, metricsPath }) => {
    if (path !== null && path !== (metricsPath || '/metrics')) return false
    return [address, instance].some((name) => names.includes(isMachine ? withoutPort(name) : name))
  }
}

/** @param text the address or name of a target, or a machine, which stands for all its exporters. */
export function remove(text: string, directory: string | undefined, io: ToolIo): void {
  // The name of a machine need not be a valid host, as with ubuntu-24.04
  const isOnlyAName = isName(text) && !URL.canParse(`http://${text}`)
  const argument = isOnlyAName ? null : parseArgument(text)
  const isMatching = targetFilter(text, argument)

  const files = new TargetFiles(directory, io)
  const listed = files.list()

  // In a hive, several nodes may have a target at the same loopback address, which then selects this node's target
  const nodeName = argument !== null && isLoopbackUrl(argument.url.href) ? files.nodeName : null
  const onAllNodes = listed.filter(isMatching)
  const hasOwnTarget = onAllNodes.some(({ node }) => files.isOwnNode(node))
  const isOfThisNode = ({ address, instance, node }: ListedTarget): boolean => {
    if (nodeName === null) return true
    const isUnnamed = instance === address
    // If this node has no such target, the address selects another node's unnamed target, which has no other name
    if (node !== null) return files.isOwnNode(node) || (isUnnamed && !hasOwnTarget)
    // A target without the node label counts if it is a site, is unnamed, or is named after this node
    return argument?.kind === 'site' || isUnnamed || instance.startsWith(`${nodeName}:`)
  }

  if (onAllNodes.length === 0)
    throw new PromhiveError('NOT_FOUND', `cannot remove ${text}: ${files.configFile} and its files have no such target`)

  const matching = onAllNodes.filter(isOfThisNode)
  if (matching.length === 0) {
    const otherNames = onAllNodes.map(({ instance }) => instance).join(', ')
    const advice = `To remove that of another node, give its name: ${otherNames}`
    throw new PromhiveError('NOT_FOUND', `cannot remove ${text}: ${nodeName} has no such target. ${advice}`)
  }

  // Whole files are removed, so each must come from `promhive add` and have no other targets
  const sharesFile = ({ file }: ListedTarget): boolean =>
    listed.some((other) => other.file === file && !matching.includes(other))
  const unremovable = matching.find((target) => !files.isAdded(target) || sharesFile(target))
  if (unremovable !== undefined)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot remove ${unremovable.instance}: \`promhive add\` has not written it. Edit ${unremovable.file}`,
    )

  for (const { instance, file } of matching) {
    files.remove(file)
    io.print(`Removed ${instance}`)
  }
}
