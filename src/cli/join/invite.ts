// `promhive cluster invite`: makes the service the first node of a hive, and prints what another machine needs to join.
//
// The service is this machine's systemd service. `args` are its command-line arguments, and `flags` their parsed
// values. The command can be repeated: on an existing node, it prints the same invitation.
import { hostname } from 'node:os'
import { checkPortsAreFree } from '../../../cluster/nats/managed/node-ports.ts'
import { newSecret, type Secrets } from '../../../cluster/nats/managed/secret.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { serviceDirectory, serviceSecretFile } from '../../config/init-layout.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { needsOneWorker } from '../../storage/data-directory/worker-count.ts'
import { printAddress } from '../../core/model/net/address.ts'
import { MemberClient } from '../../../cluster/nats/managed/member-client.ts'
import { nodeOptionsOf } from '../../server/hive/managed/node-options.ts'
import { isYes } from '../init/dialog.ts'
import { flagsFile } from '../init/setup.ts'
import { readMigration } from '../migrate/plan.ts'
import { spaceProblem } from './founding-space.ts'
import { dataDirectoryOf, nodeFiles, serviceUnit, type CommandDependencies, type NodeService } from './node-service.ts'
import { parseServiceFlags, joinFlagValues, nodeArgs, withArguments, type NodeChoices } from './service-flags.ts'
import { waitForRemoteWrite } from './unsent-samples.ts'
import { defaultPeerPort } from '../../../cluster/generations/addresses.ts'

export type InviteFlags = NodeChoices & Readonly<{ yes?: true; force?: true }>

const rulesDirectory = `${serviceDirectory}/rules`
const initFlag = '--cluster.init'
const oneShardFlag = '--cluster.shards=1'
const selfMonitoringFlag = '--cluster.self-monitoring'

const refusal = (why: string): Error => new PromhiveError('BAD_REQUEST', `cannot invite: ${why}`)

export async function invite(options: InviteFlags, deps: CommandDependencies): Promise<void> {
  const { service, io } = deps
  const currentArgs = service.readArgs('invite')
  if (currentArgs === null) throw refusal('this machine has no service, so run `sudo promhive init --service` first')
  if (parseServiceFlags(currentArgs)['cluster.nats'] !== '')
    throw refusal('this hive has external NATS servers, so give new nodes the same --cluster.nats')

  const isNode = parseServiceFlags(currentArgs)['cluster.secret-file'] !== ''
  const args = isNode ? currentArgs : [...currentArgs, ...nodeArgs(options), ...foundingArgs(currentArgs, service)]
  const flags = parseServiceFlags(args)

  // An existing node keeps its arguments, so options that differ from them would be ignored
  const unappliedArgs = nodeArgs(options).filter((arg) => !args.includes(arg))
  if (unappliedArgs.length > 0)
    throw refusal(`this service is a node already, so put ${unappliedArgs.join(' ')} into ${flagsFile} yourself`)

  const secrets: Secrets = isNode || service.files.exists(serviceSecretFile) ? service.readSecrets() : [newSecret()]
  if (!isNode) await checkFounding(args, options, deps)

  // An earlier attempt may have been interrupted after it had written the flags
  const wasInterrupted = isNode && flags['cluster.init'] && !service.isMember(flags)
  if (!isNode || wasInterrupted) {
    await foundHive(args, secrets, deps)
  } else {
    await (service.isMember(flags) ? service.start() : service.restart())
    await service.waitForStatus(new MemberClient(secrets), flags)
  }

  service.allowWritingTargets(flags)
  await service.allowTakingChanges(flags)
  // With --cluster.init, the service would found a second hive if it lost its disk
  if (args.includes(initFlag)) service.writeArgs(args.filter((arg) => arg !== initFlag && arg !== oneShardFlag))
  printInvitation(flags, secrets, io)
}

/** The arguments to add to those of a single server, so that its next start creates a hive. */
function foundingArgs(currentArgs: readonly string[], { host, files }: NodeService): string[] {
  const flags = parseServiceFlags(currentArgs)
  const args = [initFlag]

  // Each shard has its own log, which every node syncs. More shards are worth that cost only with several workers
  const hasChosenShards = currentArgs.some((arg) => arg.startsWith('--storage.shards'))
  if (!hasChosenShards && needsOneWorker(host.disk, files.locate(dataDirectoryOf(flags)))) args.push(oneShardFlag)

  // The configuration of `promhive init` scrapes each node already
  const isFromInit = flags['config.file'] === `${serviceDirectory}/prometheus.yml` && files.exists(rulesDirectory)
  if (!isFromInit) args.push(selfMonitoringFlag)
  return args
}

/** Throws if the server cannot or should not become a hive. Changes nothing. */
async function checkFounding(
  args: readonly string[],
  { yes, force }: InviteFlags,
  deps: CommandDependencies,
): Promise<void> {
  const { host, files } = deps.service
  const flags = parseServiceFlags(args)
  await deps.checkNats()
  await checkPortsAreFree(nodeOptionsOf(flags).listen)
  const dataDirectory = files.locate(dataDirectoryOf(flags))
  const problem = spaceProblem(host.disk, dataDirectory, args.includes(oneShardFlag))
  if (problem !== null) throw refusal(problem)

  const lagging = force ? [] : await waitForRemoteWrite(host, dataDirectory, deps.io)
  if (lagging.length > 0)
    throw refusal(
      `remote write has a backlog for ${lagging.join(', ')}, which may be refused once other nodes send newer samples, so let the service send it first, or give --force`,
    )

  const migration = readMigration(host)
  if (migration === null) return
  // `moved` means that the move from a Prometheus has completed, and can still be undone
  if (migration.phase !== 'moved') throw refusal('`promhive migrate` was interrupted, so repeat that command first')
  deps.io.print(
    'This ends `promhive migrate --back`. From a hive, the way to Prometheus leads through a backup: see docs/hive-settings.md.',
  )
  if (yes || !deps.isInteractive) return
  const answer = await deps.dialog.ask('Go ahead?', 'yes').finally(() => deps.dialog.close())
  if (!isYes(answer)) throw new PromhiveError('BAD_REQUEST', 'Nothing was changed.')
}

/** Restarts the service as the first node. If that fails before the hive exists, restores the single server. */
async function foundHive(
  args: readonly string[],
  secrets: Secrets,
  { service, io }: CommandDependencies,
): Promise<void> {
  const { files } = service
  const flags = parseServiceFlags(args)
  const original = { text: singleServerText(service), access: files.stat(flagsFile) }
  const addedFiles = nodeFiles(secrets).filter(({ path }) => !files.exists(path))
  // The files are removed again if the check of the service fails
  await files.createAll(addedFiles, service.groupOf(flags), () => service.check())
  io.print('Restarting the service as the first node of a hive …')
  io.flush()

  try {
    service.writeArgs(args)
    await service.restart()
    await service.waitForStatus(new MemberClient(secrets), flags)
  } catch (thrown) {
    // Stop it first: an automatic restart could found the hive while its files are being restored
    await service.host.systemd.stop(serviceUnit)
    const isFounded = service.isMember(flags)
    try {
      if (!isFounded) {
        // Restore the flags before the secret is removed, because a node cannot start without its secret
        files.replace(flagsFile, original.text, original.access)
        for (const { path } of addedFiles) files.remove(path)
      }
    } finally {
      await service.start()
    }

    const outcome = isFounded
      ? 'The hive is founded. Remove the cause, and repeat this command.'
      : 'It was started again as a single server.'
    throw new PromhiveError('UNAVAILABLE', `${messageOf(thrown)}\n${outcome}`)
  }
}

/** The content of `flagsFile`, without the cluster flags that an interrupted attempt has added. */
function singleServerText(service: NodeService): string | Buffer {
  const content = service.files.readFile(flagsFile)
  const args = joinFlagValues(service.readArgs('invite')!)
  const singleServerArgs = args.filter((arg) => !/^--(no-)?cluster\./.test(arg))
  return singleServerArgs.length === args.length ? content : withArguments(String(content), singleServerArgs)
}

function printInvitation(flags: ServeFlags, secrets: Secrets, io: CommandDependencies['io']): void {
  const { advertised, listen } = nodeOptionsOf(flags)
  const { host, port } = advertised ?? { host: hostname(), port: listen.port }

  io.print(`Open the TCP ports ${port} to ${port + 2} between the machines. On each new one, run:\n`)
  io.print(`  sudo promhive join ${port === defaultPeerPort ? host : printAddress({ host, port })}\n`)
  io.print('It asks for this secret, which gives access to all data and configuration:\n')
  io.print(`  ${secrets.join(' ')}`)
  if (secrets.length > 1)
    io.print('\nThe secret is being replaced, so give both in one line. The new machine needs the remaining steps too.')

  if (flags['alertmanager.config.file'] === '')
    io.printError(
      '\nThe hive has no Alertmanager of its own. Make sure that `alerting` names one that outlives this machine.',
    )
  if (!flags['web.enable-admin-api'])
    io.printError(`\nTo drain a node, you will need --web.enable-admin-api in ${flagsFile}.`)
}
