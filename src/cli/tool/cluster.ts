// `promhive cluster`: shows the state of a hive, and passes orders to it through any of its nodes. Exit codes: 0
// success, 1 failure.
//
// The API and the output keep older terms: `copies` are the replicas of a shard, `ready` lists the nodes with an
// in-sync replica, `settled` means that all replicas are in place, and `cutOff` that the responding node is
// partitioned.
import { Command } from 'commander'
import { hasLeft } from '../../../protocols/http/node-states.ts'
import {
  type AssignmentStatus,
  natsFullText,
  secretStepTexts,
  troubledNatsServers,
  type ClusterStatus,
} from '../../../protocols/http/cluster-responses.ts'
import type { RulesData, TargetsData } from '../../../protocols/http/prometheus-responses.ts'
import { describeGone } from '../../replication/replicas/data-loss-logger.ts'
import { appendAll } from '../../core/base/append-all.ts'
import { largest } from '../../core/base/extremes.ts'
import { ApiClient } from './api-client.ts'
import { exitCodes, type ExitCode } from './check/io.ts'
import { assignmentReport } from './cluster/assignment-report.ts'
import { readClusterStatus } from './cluster/cluster-status.ts'
import {
  aliveWarning,
  drainWarnings,
  needsAssignment,
  needsConfirmation,
  secretWarning,
} from './cluster/drain-warnings.ts'
import { isDrainComplete } from './drain-progress.ts'
import { okToStop } from './cluster/ok-to-stop.ts'
import { onlyOnce } from './only-once.ts'
import { isInteractive, progressBar, sleep, toolPorts, type ToolIo } from './tool-io.ts'
import { printVerification, verify } from './verify.ts'
import { addServiceVerbs } from '../join/commands.ts'
import { isYes, terminalDialog } from '../init/dialog.ts'
import { defaultUrl, directoryArguments } from '../init/local-service.ts'
import { readableDefaults } from './readable-defaults.ts'

const pollEveryMs = 1_000
/** The time that an operator has to cancel `drain --dead`. A question instead would block scripts with a terminal. */
const cancelMs = 10_000

/** The flags of all subcommands. */
type Options = Readonly<{
  json?: boolean
  /** A duration for `ok-to-stop`; false after --no-wait. */
  wait?: boolean | string
  dead?: boolean
  force?: boolean
  for?: string
  acceptLosses?: boolean
}>

const shouldWait = ({ wait }: Options): boolean => wait !== false

/** @param setExitCode gets the exit code of the subcommand that has run. */
export function clusterCommands(io: ToolIo, setExitCode: (code: number) => void): Command {
  const program = new Command('promhive cluster')
    .description(
      'Shows the state of a hive and moves work between its nodes. Commands that change something require a node with --web.enable-admin-api.',
    )
    .helpCommand(false)
    .exitOverride()
    .configureHelp(readableDefaults)
    .showHelpAfterError('Try --help.')
    .option('--url <URL>', 'any node of the hive', defaultUrl(io))
    .option(
      '--http.config.file <file>',
      'file with HTTP client settings (basic_auth, authorization, oauth2, tls_config, …)',
      '',
    )

  // Adds a subcommand that calls the API. `run` gets its positional arguments and its flags. The API takes '' for an
  // optional argument that is absent
  const verb = (
    usage: string,
    description: string,
    run: (hive: Hive, args: readonly string[], options: Options) => Promise<ExitCode>,
  ): Command => {
    const command = program.command(usage).description(description)
    return command.action(async () => {
      const globalFlags = program.opts<Record<string, string>>()
      const server = { url: globalFlags['url']!, httpConfigFile: globalFlags['http.config.file'] ?? '', headers: {} }
      const client = new ApiClient(server, toolPorts.http, io)
      try {
        setExitCode(await run(new Hive(client, io), command.args, command.opts<Options>()))
      } finally {
        await client.close()
      }
    })
  }

  verb('status', 'Shows nodes, shards and running transfers.', (hive, _, { json }) => hive.show(json === true)).option(
    '--json',
    'print the answer of the API',
  )
  verb(
    'ok-to-stop [node]',
    'Exits with 0 if the other nodes can do without a node, by default the one at --url. Otherwise says why not.',
    (hive, [node = ''], { wait }) => hive.okToStop(node, String(wait)),
  ).option('--wait <duration>', 'how long to wait until they can, such as 10m', '0s')
  // The subcommands that work on this machine's systemd service, such as `invite` and `pull`
  addServiceVerbs(program, io)

  const noWait = ['--no-wait', 'do not wait until the copies are complete'] as const
  verb(
    'drain <node...>',
    'Moves all data and work of nodes to others, so that they can be switched off.',
    (hive, nodes, options) =>
      options.dead === true
        ? hive.drainDead(nodes, shouldWait(options))
        : hive.drain(nodes, { wait: shouldWait(options), force: options.force === true }),
  )
    .option('--dead', 'the nodes are gone for good: if NATS has lost its quorum with them, start it anew on the others')
    .option('--force', 'do not ask, and drain even if targets on loopback are left without a machine')
    .option(...noWait)
  verb(
    'assign <node> <instance...>',
    'Gives targets on loopback, selected by their label instance, to the machine of a node.',
    (hive, [node, ...instances]) => hive.assign(node!, instances),
  )
  verb('restore <node>', 'Uses a drained node again.', (hive, [node], options) =>
    hive.order('restore', { node: node! }, shouldWait(options)),
  ).option(...noWait)
  verb('rebalance', 'Distributes the work evenly over the nodes.', (hive, _, options) =>
    hive.order('rebalance', {}, shouldWait(options)),
  ).option(...noWait)
  verb(
    'reshard <shards>',
    'Splits the shards until there are this many, a power of two up to 256. This cannot be undone.',
    (hive, [shards], options) => hive.order('reshard', { shards: shards! }, shouldWait(options)),
  ).option('--no-wait', 'do not wait until all shards have split and moved')

  verb(
    'scrape <job> [url]',
    'Scrapes one target or all targets of a job now, on the nodes that are responsible for them.',
    (hive, [job, url = '']) => hive.scrape(job!, url),
  )
  verb(
    'evaluate <group> [file]',
    'Evaluates a rule group now, on the node that is responsible for it.',
    (hive, [group, file = '']) => hive.evaluate(group!, file),
  )

  verb(
    'backup <directory>',
    'Downloads all samples, silences and saved documents into a directory. Without --url, the owner of a running installation gets the result of `promhive backup`.',
    async (hive, [directory]) => {
      if (program.getOptionValueSource('url') !== 'default') return hive.backUp(directory!)
      const { backUpIfRunning } = await import('../backup/back-up.ts')
      return (await backUpIfRunning(directory!, io)) ?? hive.backUp(directory!)
    },
  )
  program
    .command('restore-backup <backup> <data-directory>')
    .description(
      'Copies a backup into an empty data directory, on which a server, a Prometheus or a new hive can start.',
    )
    .action(async (backup: string, directory: string) => {
      const { giveToOwner, restoreBackup, retentionNotice, targetOwnersNotice } = await import('./restore-backup.ts')
      const { denseNotice, hasDenseBlocks } = await import('../../storage/data-directory/dense-mark.ts')
      const blocks = await restoreBackup(backup, directory, {
        disk: toolPorts.disk,
        progress: progressBar(io),
        nowMs: toolPorts.clock.nowMs(),
        beforeMove: (folder) => giveToOwner(directory, folder),
      })
      const command = directoryArguments(io) === null ? 'serve' : 'start'
      io.print(`Restored ${blocks} blocks. To use them: promhive ${command} --storage.tsdb.path=${directory}`)
      for (const line of retentionNotice(toolPorts.disk, directory, toolPorts.clock.nowMs())) io.print(line)
      if (hasDenseBlocks(toolPorts.disk, directory)) io.print(denseNotice(directory))
      const ownersNotice = targetOwnersNotice(toolPorts.disk, directory)
      if (ownersNotice !== null) io.print(ownersNotice)
      setExitCode(exitCodes.success)
    })
  verb(
    'verify',
    'Checks all stored samples now, also of a single server, and repairs damage from other replicas.',
    (hive, _, { acceptLosses }) => hive.verify(acceptLosses === true),
  ).option('--accept-losses', 'give up the samples that cannot be repaired, so that responses no longer warn of them')

  const pauseFor = ['--for <duration>', 'how long, at most 7d; 0 ends a pause', '1h'] as const
  verb(
    'pause-target <job> [url]',
    'Pauses the scraping of one target or all targets of a job.',
    (hive, [job, url = ''], { for: duration = '' }) => hive.pauseTargets(job!, url, duration),
  ).option(...pauseFor)
  verb(
    'pause-group <group> [file]',
    'Pauses the evaluation of a rule group. Its alerts stay as they are.',
    (hive, [group, file = ''], { for: duration = '' }) => hive.pauseGroup(group!, file, duration),
  ).option(...pauseFor)
  return onlyOnce(program, { repeatable: ['--copy-into'] })
}

/** The subcommands that call the API. Each prints its result, and returns the exit code. */
class Hive {
  readonly #client: ApiClient
  readonly #io: ToolIo

  constructor(client: ApiClient, io: ToolIo) {
    this.#client = client
    this.#io = io
  }

  async show(asJson: boolean): Promise<ExitCode> {
    const status = await readClusterStatus(this.#client)
    const lines = asJson ? [JSON.stringify(status, null, 2)] : printStatus(status)
    for (const line of lines) this.#io.print(line)
    return exitCodes.success
  }

  okToStop(node: string, wait: string): Promise<ExitCode> {
    return okToStop(node, wait, { client: this.#client, io: this.#io, clock: toolPorts.clock })
  }

  /** With `wait`, returns once the hive has settled. */
  async order(
    order: 'restore' | 'rebalance' | 'reshard',
    parameters: Readonly<Record<string, string>>,
    wait: boolean,
  ): Promise<ExitCode> {
    const status = await this.#sendOrder(order, Object.entries(parameters))
    return this.#followProgress(status, ({ settled }) => !wait || settled)
  }

  async assign(node: string, instances: readonly string[]): Promise<ExitCode> {
    const parameters = instances.map((instance): [string, string] => ['instance', instance])
    const status = (await this.#sendOrder('assign', [['node', node], ...parameters])) as AssignmentStatus
    for (const line of assignmentReport(status, node, instances)) this.#io.print(line)
    return exitCodes.success
  }

  async drain(
    names: readonly string[],
    { wait, force }: Readonly<{ wait: boolean; force: boolean }>,
  ): Promise<ExitCode> {
    const statusBefore = await this.#warnOfLosses(names)
    // Refuse if targets on loopback would lose their machine
    if (!force && needsAssignment(statusBefore, names)) {
      this.#io.printError('Nothing was drained. First assign or remove these targets, or give --force.')
      return exitCodes.failure
    }

    // Ask first if the hive could no longer page
    const mustAsk = !force && isInteractive() && needsConfirmation(statusBefore, names)
    if (mustAsk && !(await this.#confirmDrain(names))) {
      this.#io.printError('Nothing was drained.')
      return exitCodes.failure
    }

    const parameters = names.map((name): [string, string] => ['node', name])
    const status = await this.#sendOrder('drain', parameters)
    return this.#followDrain(status, names, wait)
  }

  async #confirmDrain(names: readonly string[]): Promise<boolean> {
    const dialog = terminalDialog(process.stderr, () => this.#io.flush(), 'Nothing was drained.')
    try {
      return isYes(await dialog.ask(`Alerts may no longer reach you. Drain ${names.join(', ')} anyway?`, 'no'))
    } finally {
      dialog.close()
    }
  }

  /** Gives up nodes that are gone for good, without waiting for their data. */
  async drainDead(names: readonly string[], wait: boolean): Promise<ExitCode> {
    await this.#warnOfLosses(names)
    this.#io.printError(`Warning: ${aliveWarning(names)}.`)
    if (isInteractive()) {
      this.#io.printError(`Continuing in ${cancelMs / 1000} seconds. Press Ctrl-C to cancel.`)
      await sleep(cancelMs)
    }

    const parameters = names.map((name): [string, string] => ['node', name])
    const status = await this.#sendOrder('drain-dead', parameters)

    this.#io.print(
      `Gave up ${names.join(', ')}. Samples that no other node has, such as spooled ones, are lost with these machines.`,
    )
    return this.#followDrain(status, names, wait)
  }

  async #followDrain(status: ClusterStatus, names: readonly string[], wait: boolean): Promise<ExitCode> {
    const exitCode = await this.#followProgress(status, (latest) => !wait || isDrainComplete(latest, names))
    // With external NATS, its login admits a node
    if (status.managedNats !== undefined) this.#io.printError(`Warning: ${secretWarning(names)}`)
    return exitCode
  }

  /** Returns the status that the warnings are based on. */
  async #warnOfLosses(drained: readonly string[]): Promise<ClusterStatus> {
    const status = await readClusterStatus(this.#client, { testsReceivers: true })
    for (const warning of drainWarnings(status, drained)) this.#io.printError(`Warning: ${warning}.`)
    return status
  }

  async #sendOrder(order: string, parameters: [string, string][]): Promise<ClusterStatus> {
    return (await this.#client.request('POST', `/api/v1/cluster/${order}`, parameters)).data as ClusterStatus
  }

  /** Prints the progress of an order, and then the status. */
  async #followProgress(initialStatus: ClusterStatus, isDone: (status: ClusterStatus) => boolean): Promise<ExitCode> {
    let status = initialStatus
    let previousLine = ''
    while (!isDone(status)) {
      const line = status.underWay.join(', ')
      if (line !== previousLine) this.#io.print(line)
      this.#io.flush()
      previousLine = line
      await sleep(pollEveryMs)
      status = await readClusterStatus(this.#client)
    }
    for (const line of printStatus(status)) this.#io.print(line)
    return exitCodes.success
  }

  /** Fails if the backup lacks samples, but keeps what it has. */
  async backUp(directory: string): Promise<ExitCode> {
    const { backUp } = await import('./backup.ts')
    const { reportBackup } = await import('../backup/report.ts')
    const deps = { client: this.#client, disk: toolPorts.disk, progress: progressBar(this.#io) }
    return reportBackup(directory, await backUp(directory, deps), this.#io)
  }

  /** Fails unless all nodes are intact in the end. */
  async verify(acceptsLosses: boolean): Promise<ExitCode> {
    const nodes = await verify(this.#client, { acceptsLosses })
    for (const line of printVerification(nodes)) this.#io.print(line)
    const areAllIntact = nodes.every(({ error, losses }) => error === '' && losses.length === 0)
    return areAllIntact ? exitCodes.success : exitCodes.failure
  }

  /** Scrapes targets now. Fails if the scrape of a target fails. */
  async scrape(job: string, scrapeUrl: string): Promise<ExitCode> {
    const { activeTargets } = await this.#post<TargetsData>('targets/scrape', { job, scrapeUrl })
    for (const { scrapeUrl: url, health, lastScrapeDuration, lastError } of activeTargets)
      this.#io.print(`${url}: ${health}, took ${lastScrapeDuration.toFixed(3)} s${errorSuffix(lastError)}`)
    return activeTargets.every(({ health }) => health === 'up') ? exitCodes.success : exitCodes.failure
  }

  /** Evaluates a rule group now. Fails if a rule fails. */
  async evaluate(group: string, file: string): Promise<ExitCode> {
    const { groups } = await this.#post<RulesData>('rules/evaluate', { group, file })
    const rules = groups.flatMap((evaluatedGroup) => evaluatedGroup.rules)
    for (const rule of rules)
      this.#io.print(`${rule.name}: ${rule.health}${alertsSuffix(rule)}${errorSuffix(rule.lastError ?? '')}`)
    return rules.every(({ health }) => health === 'ok') ? exitCodes.success : exitCodes.failure
  }

  async pauseTargets(job: string, scrapeUrl: string, duration: string): Promise<ExitCode> {
    const { activeTargets } = await this.#post<TargetsData>('targets/pause', {
      job,
      scrapeUrl,
      duration,
    })
    for (const { scrapeUrl: url, pausedUntil } of activeTargets) this.#io.print(`${url}: ${pauseText(pausedUntil)}`)
    return exitCodes.success
  }

  async pauseGroup(group: string, file: string, duration: string): Promise<ExitCode> {
    const { groups } = await this.#post<RulesData>('rules/pause', { group, file, duration })
    for (const { name, pausedUntil } of groups) this.#io.print(`${name}: ${pauseText(pausedUntil)}`)
    return exitCodes.success
  }

  async #post<T>(path: string, parameters: Readonly<Record<string, string>>): Promise<T> {
    return (await this.#client.request('POST', `/api/promhive/${path}`, Object.entries(parameters))).data as T
  }
}

const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(1)} MB`

const errorSuffix = (error: string): string => (error === '' ? '' : `: ${error}`)

/** For example ", firing: 2 alerts"; '' for a rule without alerts. */
function alertsSuffix(rule: RulesData['groups'][number]['rules'][number]): string {
  if (rule.type !== 'alerting') return ''
  const count = rule.alerts?.length ?? 0
  if (count === 0) return ''
  return `, ${rule.state}: ${count} ${count === 1 ? 'alert' : 'alerts'}`
}

function pauseText(until: string | undefined): string {
  return until === undefined ? 'not paused' : `paused until ${until}`
}

function nodeStateText(node: ClusterStatus['nodes'][number]): string {
  if (hasLeft(node)) return 'left'
  return node.alive ? node.state : `silent for ${node.silentSeconds} s`
}

/** A heading and a line for each node, in aligned columns. */
function nodeTable(status: ClusterStatus): string[] {
  const rows = status.nodes.map((node) => [
    node.name,
    nodeStateText(node),
    node.zone,
    node.address,
    String(node.shards),
    String(node.copying),
    `${node.workPercent} %`,
  ])
  const header = ['NODE', 'STATE', 'ZONE', 'ADDRESS', 'SHARDS', 'COPYING', 'WORK']
  const table = [header, ...rows]
  const widths = header.map((_, column) => largest(table.map((row) => row[column]!.length)))

  return table.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column]!))
      .join('  ')
      .trimEnd(),
  )
}

/** The lines of `cluster status`: the nodes, a summary of the hive, and then a line for each problem. */
export function printStatus(status: ClusterStatus): string[] {
  return [...nodeTable(status), '', ...summaryLines(status), ...secretLines(status), ...problemLines(status)]
}

function secretLines({ secretChange }: ClusterStatus): string[] {
  if (secretChange === undefined) return []
  const steps = secretChange.nodes.map(({ name, step }) => `  ${name} ${secretStepTexts[step]}`)
  return ['The secret is being replaced:', ...steps, `Next: ${secretChange.next}`]
}

function natsLine({ managedNats }: ClusterStatus): string {
  if (managedNats !== undefined) return `NATS runs on ${managedNats.nodes.join(', ')}`
  // NATS shows this setting only to its system account and on its monitoring port, and a stream cannot ask for it
  return 'NATS is external: cannot tell whether it has "sync_interval: always", without which a power cut can lose samples'
}

function summaryLines(status: ClusterStatus): string[] {
  const isNatsDegraded = troubledNatsServers(status).length > 0
  const settledText = isNatsDegraded ? 'all copies are in place, but NATS is degraded' : 'all is where it should be'
  const progress = status.settled ? settledText : status.underWay.join(', ')

  const lines = [`hive ${status.hive}, ${status.shards.length} shards with ${status.copies} copies each: ${progress}`]
  lines.push(natsLine(status))
  // Says whether the hive would survive the loss of a machine
  if (status.machineLoss !== undefined) lines.push(status.machineLoss.text)
  return lines
}

function problemLines(status: ClusterStatus): string[] {
  const lines: string[] = []

  const members = status.nodes.filter(({ state }) => state === 'member')
  if (members.length < status.copies)
    lines.push(`There can be only ${members.length} of the ${status.copies} copies: the hive needs more nodes`)

  for (const { name, alive, disk } of members) {
    if (!alive || disk?.hasRoom !== false) continue
    const usage = `${megabytes(disk.usedBytes)} of ${megabytes(disk.capacityBytes)}`
    lines.push(`${name} has no disk space for another copy: it uses ${usage}`)
  }

  const nameLists = namesByConfiguration(status)
  if (nameLists.length > 1)
    lines.push(
      'These nodes have different configurations, and each uses its own for its share of the work: ' +
        nameLists.join(' | '),
    )

  const aliveNames = new Set(status.nodes.filter((node) => node.alive).map(({ name }) => name))
  const unavailableShards = status.shards.filter(({ ready }) => !ready.some((name) => aliveNames.has(name)))
  if (unavailableShards.length > 0)
    lines.push(
      `${unavailableShards.length} of the shards have no whole copy on a node that is alive: ` +
        'answers lack their samples until one of these nodes is back',
    )

  // Nodes of older releases omit these fields
  const natsFull = status.natsFull ?? null
  const spooledRecords = status.recordsKept ?? 0
  const lostSamples = status.gone ?? null
  const warnings = status.warnings ?? []

  if (natsFull !== null) lines.push(natsFullText(natsFull))
  if (spooledRecords > 0)
    lines.push(
      `${status.node} stores ${spooledRecords} records on its disk, which the NATS servers have not accepted yet; ` +
        'see its log for the reason',
    )
  if (lostSamples !== null) lines.push(describeGone(lostSamples))
  appendAll(lines, warnings)

  if (status.cutOff) lines.push(`${status.node} has no contact to the hive: this is the last known state`)
  return lines
}

/** For each configuration in use, the names of its nodes with commas. Older nodes do not report theirs. */
function namesByConfiguration(status: ClusterStatus): string[] {
  const activeNodes = status.nodes.filter((node) => node.alive && !hasLeft(node))
  const reportingNodes = activeNodes.filter(({ configuration }) => (configuration ?? '') !== '')
  const groups = Map.groupBy(reportingNodes, ({ configuration }) => configuration)
  return Array.from(groups.values(), (nodes) => nodes.map(({ name }) => name).join(', '))
}
