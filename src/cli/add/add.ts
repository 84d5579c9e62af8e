// `promhive add` and `promhive remove`: what they print. Their logic is in src/server/targets.
import { PromhiveError } from '../../core/base/errors.ts'
import { printLocalMinutes } from '../../core/base/time/local-text.ts'
import { isLoopback } from '../../core/model/net/address.ts'
import { isLoopbackUrl } from '../../core/model/net/url.ts'
import { cronDeadline } from '../../ingest/checks/cron-deadline.ts'
import type { CronCheck } from '../../ingest/checks/definition.ts'
import {
  changeTargets,
  crontabLine,
  hostOf,
  listTargets,
  removeTarget,
  saveTarget,
  tryReplacements,
  tryTarget,
} from '../../server/targets/mod.ts'
import type {
  ListedTarget,
  SavedTarget,
  SetupChange,
  TargetContext,
  TargetRequest,
  Trial,
} from '../../server/targets/mod.ts'
import { ignoreAlso } from '../git/ignore-file.ts'
import { describeDisks } from '../init/exporters.ts'
import { listenerUrl } from '../init/local-service.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { hiveAdvice, reloadServer } from './activation.ts'
import { targetContext } from './context.ts'
import { findInstallation, type Installation } from '../init/installation.ts'
import { readLogin, type LoginFlags } from './login.ts'
import { adviceOnProxy, withProxy, type ProxyFlags } from './proxy.ts'
import { lostFlags } from './target-flags.ts'

export type AddFlags = Omit<TargetRequest, 'target' | 'everyMs' | 'graceMs' | 'headers' | 'chooseProxy' | 'oldId'> &
  LoginFlags &
  ProxyFlags &
  Readonly<{
    directory?: string
    /** In milliseconds. */
    every?: number
    grace?: number
    /** Changes a target that was added before. */
    replace?: true
    /** Adds the target even if it fails the check. */
    force?: true
  }>

export async function add(target: string, flags: AddFlags, io: ToolIo): Promise<void> {
  const { directory, force, replace, every, grace, user, passwordFile, headersFile, ...options } = withProxy(flags, io)
  const installation = findInstallation(directory, io, 'config.file')
  const context = targetContext(installation, io, 'write')
  ignoreAlso(installation.directory, [passwordFile, headersFile, flags['proxy.passwordFile']])
  const durations = { ...(every !== undefined && { everyMs: every }), ...(grace !== undefined && { graceMs: grace }) }
  const headers = await readLogin({ user, passwordFile, headersFile }, io)

  const request = { target, ...options, ...durations, ...(headers !== null && { headers }) }
  const { replacements, isMachine } = replace
    ? await tryReplacements(request, context)
    : { replacements: [], isMachine: false }
  const trials = replace ? replacements.map((replacement) => replacement.trial) : [await tryTarget(request, context)]
  const trial = trials.find(({ problem }) => problem !== null) ?? trials[0]!
  if (trial.check !== null && installation.flags.agent)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot add ${trial.address}: an agent evaluates no rules, so it would notify nobody`,
    )
  if (trial.problem !== null && !force)
    throw new PromhiveError(
      'UNAVAILABLE',
      `cannot add ${trial.address}: ${trial.problem}\nTo add it anyway, give --force.${adviceOnProxy(trial)}`,
    )

  const listedBefore = await listTargets(context)
  // The advice on disks is the same for all machines, so only the first one gets it
  const advises = !listedBefore.some(({ id, job }) => id !== null && job === 'node')
  const isWholeMachine = isMachine && options.ports === undefined
  const savedTargets = replace
    ? await changeTargets(replacements, context, { isWholeMachine })
    : await saveNew(trial, context)
  const setupChanges = savedTargets.flatMap((saved) => saved.setupChanges)
  for (const change of setupChanges) printChange(change, io)

  for (const { instance, file, detail, disks, isNew, notes } of savedTargets) {
    const verb = replace ? 'Changed' : 'Added'
    io.print(isNew ? `${verb} ${instance} (${detail}) in ${file}` : `${instance} is already in ${file}`)
    for (const line of [...notes, ...describeDisks(instance, disks ?? null, { advises })]) io.printError(line)
  }
  if (replace) {
    const listedAfter = await listTargets(context)
    for (const [index, { id }] of replacements.entries())
      printLoss(
        listedBefore.find((old) => old.id === id),
        listedAfter.find((next) => next.id === savedTargets[index]!.id),
        io,
      )
  }
  if (trial.check?.kind === 'cron') printCrontab(trial.check, savedTargets[0]!.cronToken, installation, io)
  for (const warning of new Set(trials.flatMap(({ warnings }) => warnings))) io.printError(warning)

  const hasChangedSetup = setupChanges.length > 0
  for (const line of hiveAdvice(installation, hasChangedSetup ? 'configuration' : 'targets')) io.printError(line)
  if (hasChangedSetup) reloadServer(installation, io, 'The check begins when you reload or start the server.')
}

async function saveNew(trial: Trial, context: TargetContext): Promise<SavedTarget[]> {
  try {
    return await saveTarget(trial, context)
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError) || thrown.detail['isReplaceable'] !== true) throw thrown
    throw new PromhiveError(thrown.code, `${thrown.message}.\nTo replace it, give --replace.`)
  }
}

/** A target is undefined if somebody else has removed it meanwhile. */
function printLoss(before: ListedTarget | undefined, after: ListedTarget | undefined, io: ToolIo): void {
  if (before === undefined || after === undefined) return
  const lost = lostFlags(before, after)
  if (lost.length > 0) io.printError(oneLine(`${after.instance} no longer has ${lost.join(' ')}`))
}

function printChange({ file, purpose, addedText }: SetupChange, io: ToolIo): void {
  io.print(`Wrote ${purpose} to ${file}:`)
  for (const line of addedText.trimEnd().split('\n')) io.print(`+ ${line}`.trimEnd())
  io.print('')
}

function printCrontab(check: CronCheck, token: string | null, installation: Installation, io: ToolIo): void {
  if (token === null) return io.print('Its line in the crontab stays valid. For a new token, remove the job first.')

  const serverUrl = installation.flags['web.external-url'] || listenerUrl(installation.args, io)
  io.print('Report each run from the crontab. The token is shown only now:\n')
  io.print(`  ${crontabLine(check, serverUrl, token)}\n`)

  const { deadlineMs } = cronDeadline(check, { atMs: toolPorts.clock.nowMs(), isReport: false }, [])
  const timezone = check.timing.timezone || 'UTC'
  if (Number.isFinite(deadlineMs))
    io.print(
      `The job fails unless its first report arrives by ${printLocalMinutes(deadlineMs, timezone)} (${timezone}).`,
    )
  if (isLoopbackUrl(serverUrl)) printWayFromOtherMachines(installation, serverUrl, io)
}

function printWayFromOtherMachines({ flags, flagsFile, isService }: Installation, serverUrl: string, io: ToolIo): void {
  io.print('On another machine, replace the address by one at which that machine reaches this server.')
  const addresses = flags['web.listen-address']
  if (!addresses.every(isLoopback)) return

  const manualUrl = `${serverUrl.replace(/\/$/, '')}/manual?page=network`
  if (isService || flagsFile.bytes === null) return io.print(`So far, only this machine reaches it: see ${manualUrl}`)

  io.print('So far, only this machine reaches it. To change that, stop it and run:\n')
  if (flags['web.access.file'] === '') io.print('  promhive user add admin --role=admin')
  io.print(`  promhive start --save --web.listen-address=:${addresses[0]!.split(':').at(-1)}\n`)
  io.print(`For TLS, and for the links in notifications, see ${manualUrl}`)
}

/** @param target the address or name of a target, or a machine, which stands for all its exporters. */
export async function remove(target: string, directory: string | undefined, io: ToolIo): Promise<void> {
  const installation = findInstallation(directory, io, 'config.file')
  const context = targetContext(installation, io, 'write')
  const { removed, dependents, hasChangedConfig } = await removeTarget({ target }, context)
  for (const { instance, kind } of removed) {
    io.print(`Removed ${instance}`)
    if (kind === 'cron') io.printError('Its reports are refused from now on, so remove the curl from its crontab line.')
  }
  if (dependents.length > 0) io.printError(`These were behind it, and now page by themselves: ${dependents.join(', ')}`)

  // These would page once a retired machine is off
  const machines = new Set(removed.filter(({ kind }) => kind === 'exporter').map(({ address }) => hostOf(address)))
  const remaining = (await listTargets(context)).filter(
    ({ kind, address }) =>
      kind !== 'exporter' && kind !== 'cron' && !isLoopbackUrl(address) && machines.has(hostOf(address)),
  )
  if (remaining.length > 0)
    io.printError(`Still checked on that machine: ${remaining.map(({ instance }) => instance).join(', ')}`)
  for (const line of hiveAdvice(installation, 'targets')) io.printError(line)
  if (hasChangedConfig) reloadServer(installation, io, 'This applies when you reload or start the server.')
}
