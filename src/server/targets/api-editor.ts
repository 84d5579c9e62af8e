// Answers the API for added targets with the functions of `promhive add`. Unlike the command, the server writes only
// target files, and never changes the configuration or the rules.
import { hash } from 'node:crypto'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { nodeLabelName } from '../../../cluster/placement/work-item.ts'
import type {
  AddedTarget,
  AddedTargets,
  SavedTargets,
  TargetSettings,
  TargetTrial,
} from '../../../protocols/http/targets/added-targets.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { shellWord } from '../../core/base/escapes.ts'
import { Semaphore } from '../../core/base/semaphore.ts'
import { parseDuration, printDuration } from '../../core/model/duration.ts'
import { withoutCredentials } from '../../core/model/net/url.ts'
import { cronReportCommand } from '../../ingest/checks/cron-token.ts'
import type {
  ChangeRequest,
  SaveRequest,
  TargetEditing,
  TargetReference,
} from '../../web/api/prometheus/targets/added-target-routes.ts'
import {
  changeTargets,
  findConflict,
  listTargets,
  removeTarget,
  saveTarget,
  tryTarget,
  type ListedTarget,
  type SavedTarget,
  type TargetContext,
  type TargetRequest,
  type Trial,
} from './mod.ts'
import { chosenOptionsOf } from './request.ts'
import { readOnlyReason } from './write-access.ts'
import { nodeConfigFiles } from '../prometheus/config-files.ts'
import type { Settings } from '../prometheus/settings.ts'

export type TargetEditingDependencies = Readonly<{
  settings: Settings
  /** What a target is tried with. */
  trialPorts: TargetContext['ports']
}>

/** Each trial may hold some connections and a response for as long as a scrape. */
const concurrentTrialsMax = 4
const versionLength = 16

const notSharedWarning = 'Nodes with external NATS servers do not share target files. Make this change on each node.'

export class TargetEditor implements TargetEditing {
  readonly #settings: Settings
  readonly #context: TargetContext
  readonly #trials = new Semaphore(concurrentTrialsMax)
  /** Keeps a second request from writing between the checks of the first and its write. */
  readonly #writes = new Semaphore(1)

  constructor({ settings, trialPorts }: TargetEditingDependencies) {
    const { flags, configFile } = settings
    this.#settings = settings
    this.#context = {
      configFile: resolve(configFile),
      source: nodeConfigFiles,
      externalNodeName: flags['cluster.nats'] === '' ? null : flags['cluster.name'] || hostname(),
      lookbackMs: flags['query.lookback-delta'],
      ports: trialPorts,
    }
  }

  async list(): Promise<AddedTargets> {
    const targets = (await listTargets(this.#context)).filter(({ id }) => id !== null).map(addedTargetOf)
    return { targets, readOnlyReason: readOnlyReason(this.#context.configFile) }
  }

  async try(settings: TargetSettings, oldId: string | null, signal: AbortSignal): Promise<TargetTrial> {
    const trial = await this.#runTrial(settings, oldId, signal)
    const { kind, problem, targets, warnings } = trial
    const conflict = await findConflict(trial, this.#context)
    return {
      kind,
      problem,
      conflict: conflict && {
        problem: conflict.problem,
        existing: conflict.existing && addedTargetOf(conflict.existing),
      },
      targets: targets.map(({ labels, detail }) => ({
        instance: labels.instance,
        detail,
        node: labels[nodeLabelName] ?? null,
      })),
      warnings: [...warnings, ...this.#hiveWarnings],
    }
  }

  async add(request: SaveRequest, signal: AbortSignal): Promise<SavedTargets> {
    const trial = await this.#passTrial(request, null, signal)
    return this.#report(trial, await this.#writes.run(() => saveTarget(trial, this.#context)))
  }

  async change(old: TargetReference, request: ChangeRequest, signal: AbortSignal): Promise<SavedTargets> {
    const trial = await this.#passTrial(request, old.id, signal)
    return this.#writes.run(async () => {
      await this.#find(old)
      const options = { renewsToken: request.renewsToken }
      return this.#report(trial, await changeTargets([{ id: old.id, trial }], this.#context, options))
    })
  }

  remove(old: TargetReference): Promise<AddedTarget> {
    this.#demandWriteAccess()
    return this.#writes.run(async () => {
      const target = await this.#find(old)
      await removeTarget({ id: old.id }, this.#context)
      return target
    })
  }

  /** @param oldId the target that is being changed. It keeps its login, which no client can see or send. */
  async #runTrial(settings: TargetSettings, oldId: string | null, signal: AbortSignal): Promise<Trial> {
    const request = { ...requestOf(settings), ...(oldId !== null && { oldId }) }
    const release = await this.#trials.take(signal)
    const trial = await tryTarget(request, this.#context, signal).finally(release)
    if (trial.setupChanges.length === 0) return trial

    const files = [...new Set(trial.setupChanges.map(({ file }) => file))].join(' and ')
    const argument = trial.address.includes('?') ? 'URL' : shellWord(trial.address)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot add ${trial.address} here yet: ${files} must be changed first, which the server does not do itself. ` +
        `Add this target with the command, which shows and makes the change: promhive add ${argument}`,
    )
  }

  /** Returns a trial whose targets may be saved. A client's own trial would prove nothing, so this makes a new one. */
  async #passTrial({ settings, isForced }: SaveRequest, oldId: string | null, signal: AbortSignal): Promise<Trial> {
    this.#demandWriteAccess()
    const trial = await this.#runTrial(settings, oldId, signal)
    // A cancelled trial looks like a target that is down
    if (signal.aborted) throw new PromhiveError('QUERY_CANCELED', `cannot save ${trial.address}: the client has gone`)
    if (trial.problem !== null && !isForced)
      throw new PromhiveError('BAD_REQUEST', `cannot save ${trial.address} unless it is forced: ${trial.problem}`)
    return trial
  }

  #demandWriteAccess(): void {
    const reason = readOnlyReason(this.#context.configFile)
    if (reason !== null) throw new PromhiveError('UNAVAILABLE', `cannot edit targets: ${reason}`)
  }

  async #find({ id, version }: TargetReference): Promise<AddedTarget> {
    const target = (await this.list()).targets.find((candidate) => candidate.id === id)
    if (target === undefined)
      throw new PromhiveError(
        'NOT_FOUND',
        `cannot find the added target ${JSON.stringify(id)}: somebody may have renamed or removed it`,
      )
    if (version !== '' && version !== target.version)
      throw new PromhiveError('CONFLICT', `cannot edit ${target.instance}: somebody has changed it in the meantime`)
    return target
  }

  #report({ address, warnings }: Trial, saved: readonly SavedTarget[]): SavedTargets {
    const serverUrl = withoutCredentials(this.#settings.externalUrl)
    const cronName = address.replace('cron://', '')
    return {
      targets: saved.map(({ id, instance, isNew, cronToken }) => ({
        id,
        instance,
        isNew,
        cronCommand: cronToken === null ? null : cronReportCommand(serverUrl, cronName, cronToken),
      })),
      warnings: [...warnings, ...saved.flatMap(({ notes }) => notes), ...this.#hiveWarnings],
    }
  }

  get #hiveWarnings(): string[] {
    return this.#context.externalNodeName === null ? [] : [notSharedWarning]
  }
}

function requestOf({ every, grace, ...settings }: TargetSettings): TargetRequest {
  const durationMs = (option: string, text: string): number => {
    const { ms, problem } = parseDuration(text)
    if (problem === null) return ms
    throw new PromhiveError('BAD_REQUEST', `"${option}" must be a duration such as 1d or 30m: ${problem}`)
  }
  return {
    ...settings,
    ...(every !== undefined && { everyMs: durationMs('every', every) }),
    ...(grace !== undefined && { graceMs: durationMs('grace', grace) }),
  }
}

function settingsOf({ check, request: { everyMs, graceMs: _, ...request } }: ListedTarget): TargetSettings {
  const graceMs = check === null ? undefined : chosenOptionsOf(check).graceMs
  return {
    ...request,
    ...(everyMs !== undefined && { every: printDuration(everyMs) }),
    ...(graceMs !== undefined && { grace: printDuration(graceMs) }),
  }
}

function addedTargetOf(target: ListedTarget): AddedTarget {
  const { id, kind, instance, machine, node } = target
  const settings = settingsOf(target)
  // Made from the contents, so that it is the same on all nodes
  const version = hash('sha256', JSON.stringify([settings, node, machine])).slice(0, versionLength)
  return { id: id!, version, kind, instance, machine: machine || null, node, settings }
}
