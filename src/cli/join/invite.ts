// `promhive cluster invite`: makes the service the first node of a hive, and prints what another machine needs to join.
//
// The service is this machine's systemd service. `words` are its command-line arguments, and `flags` their parsed
// values. The command can be repeated: on an existing node, it prints the same invitation.
import { existsSync, readFileSync, rmSync, statSync } from 'node:fs'
import { hostname } from 'node:os'
import { dirname } from 'node:path'
import { checkPortsAreFree, defaultPeerPort } from '../../../cluster/nats/managed/node-ports.ts'
import { findNatsServer } from '../../../cluster/nats/managed/program.ts'
import { newSecret, readSecret } from '../../../cluster/nats/managed/secret.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { serviceDirectory, serviceSecretFile } from '../../config/init-layout.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { printAddress } from '../../model/net/address.ts'
import { MemberClient } from '../../server/hive/managed/member-client.ts'
import { nodeOptionsOf } from '../../server/hive/managed/node-options.ts'
import { isElsewhere } from '../../server/hive/managed/service-files.ts'
import { replaceWhole, writeAll, type NewFile } from '../init/new-files.ts'
import { run } from '../init/service.ts'
import { flagsFile } from '../init/setup.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import * as service from './node-service.ts'
import { flagsOf, nodeWords, type NodeChoices } from './service-flags.ts'

const rulesDirectory = `${serviceDirectory}/rules`
const rulesSource = new URL('../../../examples/hive-rules.yml', import.meta.url)
const initFlag = '--cluster.init'

const refusal = (why: string): Error => new PromhiveError('BAD_REQUEST', `cannot invite: ${why}`)

export async function invite(choices: NodeChoices, io: ToolIo): Promise<void> {
  const before = service.serviceWords('invite', io)
  if (before === null) throw refusal('this machine has no service, so run `sudo promhive init --service` first')
  if (flagsOf(before)['cluster.nats'] !== '')
    throw refusal('this hive has external NATS servers, so give new nodes the same --cluster.nats')

  const isNode = flagsOf(before)['cluster.secret-file'] !== ''
  const words = isNode ? before : [...before, ...nodeWords(choices), initFlag]
  const flags = flagsOf(words)

  // An existing node keeps its arguments, so options that differ from them would be ignored
  const changed = nodeWords(choices).filter((word) => !words.includes(word))
  if (changed.length > 0)
    throw refusal(`this service is a node already, so put ${changed.join(' ')} into ${flagsFile} yourself`)

  const secret = isNode || existsSync(serviceSecretFile) ? readSecret(serviceSecretFile) : newSecret()
  const client = new MemberClient(secret)
  if (isNode) {
    // An earlier attempt may have been interrupted before its restart
    service.controlService(service.isMember(flags) ? 'start' : 'restart')
    await service.nodeStatus(client, flags)
  } else {
    await foundHive(words, secret, client, io)
  }

  service.letServiceWriteTargets(flags)
  // With this flag, the service would found a second hive if it lost its disk
  if (words.includes(initFlag)) service.writeArguments(words.filter((word) => word !== initFlag))
  printInvitation(flags, secret, io)
}

/** Restarts the service as the first node. If that fails before the hive exists, restores the single server. */
async function foundHive(words: readonly string[], secret: string, client: MemberClient, io: ToolIo): Promise<void> {
  const flags = flagsOf(words)
  await findNatsServer()
  await checkPortsAreFree(nodeOptionsOf(flags).listen)

  const original = readFileSync(flagsFile)
  const files = [...service.nodeFiles(secret), ...ruleFiles(io)].filter(({ path }) => !existsSync(path))
  writeAll(files, service.groupOf(flags), () => run(service.checkCommand))
  io.print('Restarting the service as the first node of a hive …')
  io.flush()

  try {
    service.writeArguments(words)
    service.controlService('restart')
    await service.nodeStatus(client, flags)
  } catch (thrown) {
    // Stop it first: an automatic restart could found the hive while its files are being restored
    run(['systemctl', 'stop', 'promhive'])
    const isFounded = service.isMember(flags)
    if (!isFounded) {
      for (const { path } of files) rmSync(path)
      replaceWhole(flagsFile, original, statSync(flagsFile))
    }

    service.controlService('start')
    const outcome = isFounded
      ? 'The hive is founded. Remove the cause, and repeat this command.'
      : 'It was started again as a single server.'
    throw new PromhiveError('UNAVAILABLE', `${messageOf(thrown)}\n${outcome}`)
  }
}

function ruleFiles(io: ToolIo): NewFile[] {
  if (existsSync(rulesDirectory))
    return [
      { path: `${rulesDirectory}/hive.yml`, purpose: 'alerts for the hive', text: readFileSync(rulesSource, 'utf8') },
    ]

  io.printError(`For alerts about the hive, add ${rulesSource.pathname} to rule_files, and scrape all nodes.`)
  return []
}

function printInvitation(flags: ServeFlags, secret: string, io: ToolIo): void {
  const { advertised, listen } = nodeOptionsOf(flags)
  const { host, port } = advertised ?? { host: hostname(), port: listen.port }

  io.print(`Open the TCP ports ${port} to ${port + 2} between the machines. On each new one, run:\n`)
  io.print(`  sudo promhive join ${port === defaultPeerPort ? host : printAddress({ host, port })}\n`)
  io.print('It asks for this secret, which gives access to all data and configuration:\n')
  io.print(`  ${secret}`)

  const elsewhere = [flags['config.file'], flags['alertmanager.config.file']].filter(isElsewhere)
  const directories = [...new Set(elsewhere.map((path) => dirname(path)))]
  if (directories.length > 0)
    io.print(
      `\nBefore that, copy ${directories.join(' and ')} to the new machine: join copies only ${serviceDirectory}.`,
    )
  if (!flags['web.enable-admin-api'])
    io.printError(`\nTo drain a node later, you will need --web.enable-admin-api in ${flagsFile}.`)
}
