// Contacts a target before it is saved, so that a typing error is reported now and not by an alert.
//
// A target's name is its `instance` label. The nodes of a hive share the target files, so a loopback address can be
// listed once for each node. The label `__promhive_node__` says for which.
import { isDeepStrictEqual } from 'node:util'
import { nodeLabelName } from '../../../cluster/placement/work-item.ts'
import {
  flagOf,
  noTeam,
  thresholdNames,
  type MonitoringSettings,
} from '../../../protocols/http/targets/target-settings.ts'
import type { ScrapeJob } from '../../config/scrape-config.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { machineZoneName } from '../../core/base/time/zone-names.ts'
import { printDuration } from '../../core/model/duration.ts'
import { machineLabel, teamLabel } from '../../core/model/targets/setting-labels.ts'
import { describeTiming } from '../../ingest/checks/cron-timing.ts'
import { labelsOfCheck, type Check, type CronCheck } from '../../ingest/checks/definition.ts'
import { runCheck } from '../../ingest/checks/run.ts'
import { printSecrets, type CheckSecrets } from '../../ingest/checks/secrets.ts'
import { addressOf, isOnLoopback, type HttpArgument } from './argument.ts'
import { checkSite } from './trials/blackbox-probe.ts'
import { separateSecrets } from './check-secrets.ts'
import { planSetup } from './check-setup.ts'
import { jobReading, type Folder } from './configuration.ts'
import { inSlices, type TargetContext } from './context.ts'
import { tryExporters, warningsOfExporter } from './trials/exporter-trial.ts'
import { withAdvice } from './trials/failure-advice.ts'
import type { Findings, TriedTarget } from './findings.ts'
import { refuseForeignCredentials } from './job-credentials.ts'
import { asListItem, machinesJobYaml, sitesJob } from './jobs.ts'
import { describeTarget } from './listing.ts'
import { chooseMachine } from './machines.ts'
import { resolveParent } from './parents.ts'
import type { SetupChange } from './planned-edits.ts'
import { hasOptions, parseRequest, type TargetKind, type TargetRequest } from './request.ts'
import { warningsOfSettings } from './setting-rules.ts'
import { labelOfSetting, labelsOfSettings, lookbackProblem, ownTimeoutMs, timingOf } from './settings.ts'
import { TargetFiles, type FileTarget, type NewTarget } from './target-files.ts'

type PlacedFindings = Findings &
  Readonly<{
    folder: Folder
    /** The job that reads this folder. */
    scrapeJob: ScrapeJob
    /** Null unless the server itself will check the target. */
    check: Check | null
    /** What saving the target will change in other files. */
    setupChanges: readonly SetupChange[]
  }>

/** A request, and what follows from it and the files. */
type Attempt = Readonly<{
  request: TargetRequest
  /** The job of the exporter that is being changed. */
  formerJob: string | undefined
  settings: MonitoringSettings
  files: TargetFiles
  secrets: CheckSecrets | null
  /** Throws if the target would get credentials that are meant for others. */
  guardCredentials: (target: NewTarget, folder: Folder) => void
}>

/** `address` has no secrets. */
export type Trial = PlacedFindings & Readonly<{ request: TargetRequest; kind: TargetKind; address: string }>

/** Saves nothing. Throws if the request is invalid, but not if the target is down. */
export async function tryTarget(request: TargetRequest, context: TargetContext, signal?: AbortSignal): Promise<Trial> {
  const files = await TargetFiles.open(context)
  const listed = await files.list()
  const old = listed.find(({ file }) => files.idOf(file) === request.oldId)
  const present = old === undefined ? null : describeTarget(old, null, files)
  const { argument, check: givenCheck, settings: givenSettings } = parseRequest(request, present?.request)
  const { behind } = givenSettings
  const settings = { ...givenSettings, ...(behind !== undefined && { behind: resolveParent(behind, listed) }) }
  const separated = givenCheck?.kind === 'http' ? await separateSecrets(givenCheck, request, listed, files) : null
  const nowMs = context.ports.checks.clock.nowMs()
  const check = givenCheck?.kind === 'cron' ? withTimeZone(givenCheck, listed, nowMs) : (separated?.check ?? givenCheck)
  const address = separated?.check.address ?? addressOf(argument)

  const secrets = separated?.secrets ?? null
  const hasOwnLogin = secrets !== null && Object.keys(secrets.headers).length > 0
  const guardCredentials = (target: NewTarget, folder: Folder): void => {
    if (!hasOwnLogin && request.jobCredentials !== true) refuseForeignCredentials(target, folder, listed, files)
  }
  const formerJob = (present?.kind === 'exporter' && present.job) || undefined
  const attempt = { request, formerJob, settings, files, secrets, guardCredentials }

  // In a hive, a target on loopback means this node's machine, on which it is tried
  const nodeName = isOnLoopback(argument) ? files.nodeName : null

  const tryByKind = (): Promise<PlacedFindings> => {
    if (check === null) {
      // Without a name, an exporter on loopback is named after the node
      const namedRequest = nodeName === null ? request : { name: nodeName, ...request }
      return tryMachine(argument as HttpArgument, { ...attempt, request: namedRequest }, context)
    }
    // A blackbox exporter keeps getting the sites that its module can probe
    const isPlainSite = check.kind === 'http' && !hasOptions(check) && secrets === null
    const hasSettings = Object.keys(settings).length > 0
    const blackboxJob = isPlainSite && !hasSettings ? jobReading(files.config, 'sites') : null
    if (blackboxJob !== null) return tryProbe(address, request, blackboxJob, context)
    return tryCheck(check, attempt, context, signal)
  }
  const findings = await tryByKind()

  // An interval that was written by hand must not keep a target from being changed
  const tooRare = lookbackProblem(settings, findings.scrapeJob.options, context.lookbackMs)
  const keepsTiming = settings.interval === present?.request.interval && settings.timeout === present?.request.timeout
  if (tooRare !== null && !keepsTiming) throw new PromhiveError('BAD_REQUEST', tooRare)

  const mayBeExporter = argument.kind === 'site' && request.keyword === undefined && secrets?.proxyUrl === undefined
  const warnings = [
    ...findings.warnings,
    ...(tooRare === null ? [] : [`Warning: ${tooRare}`]),
    ...(separated?.warnings ?? []),
    ...(await warningsOfSettings(settings, argument.kind, files.config, context)),
    ...(mayBeExporter ? await warningsOfExporter(argument.url, context.ports.http) : []),
  ]
  const machine = chooseMachine(request, argument, listed, files)
  const { team = noTeam } = request
  const labels = {
    ...(machine !== '' && { [machineLabel]: machine }),
    ...(team !== noTeam && { [teamLabel]: team }),
    ...(nodeName !== null && { [nodeLabelName]: nodeName }),
    ...labelsOfSettings(settings, findings.scrapeJob.options),
  }
  const targets = findings.targets.map((target) => withLabels(target, labels))
  return { ...findings, targets, warnings, request, kind: argument.kind, address }
}

/** Of a machine's exporters, only its node exporter gets the thresholds. */
function withLabels(target: TriedTarget, labels: Readonly<Record<string, string>>): TriedTarget {
  const added = { ...labels }
  if (target.isNodeExporter !== true) for (const name of thresholdNames) delete added[labelOfSetting[name]]
  return { ...target, labels: { ...target.labels, ...added } }
}

async function tryMachine(
  argument: HttpArgument,
  { request, formerJob, settings, files: { config }, guardCredentials }: Attempt,
  { ports }: TargetContext,
): Promise<PlacedFindings> {
  const scrapeJob = jobReading(config, 'machines')
  if (scrapeJob === null)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `No job in ${config.file} reads the files of added exporters. Its scrape_configs need:\n\n${asListItem(machinesJobYaml)}`,
    )

  // These requests have no credentials
  const findings = await tryExporters(
    argument,
    { ...request, formerJob },
    ports.http,
    ownTimeoutMs(settings, scrapeJob.options),
  )
  const threshold = thresholdNames.find((name) => settings[name] !== undefined)
  if (threshold !== undefined && !findings.targets.some(({ isNodeExporter }) => isNodeExporter))
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot use "${flagOf(threshold)}": ${addressOf(argument)} has no node exporter`,
    )
  for (const target of findings.targets) guardCredentials(target, 'machines')
  return { ...findings, folder: 'machines', scrapeJob, check: null, setupChanges: [] }
}

async function tryProbe(
  address: string,
  request: TargetRequest,
  job: ScrapeJob,
  { ports }: TargetContext,
): Promise<PlacedFindings> {
  const { isUp, detail } = await checkSite(address, job, ports.http)
  const target = { address, labels: { instance: request.name ?? address }, detail: isUp ? detail : 'down' }
  return {
    problem: isUp ? null : detail,
    targets: [target],
    warnings: [],
    folder: 'sites',
    scrapeJob: job,
    check: null,
    setupChanges: [],
  }
}

async function tryCheck(
  check: Check,
  { request, settings, files: { config }, secrets, guardCredentials }: Attempt,
  context: TargetContext,
  signal: AbortSignal | undefined,
): Promise<PlacedFindings> {
  const job = check.kind === 'http' ? sitesJob : request.job
  const labels = { ...labelsOfCheck(check), ...(job !== undefined && { job }), instance: request.name ?? check.address }
  const target = { address: check.address, labels, ...(secrets !== null && { secrets }) }
  guardCredentials(target, 'checks')
  const plan = await inSlices(planSetup(check.kind, target, config, context), context)

  const options = { ...plan.job.options, ...timingOf(settings, plan.job.options) }
  const { failure, detail, warning } = await runOnce(check, secrets, options, context, signal)
  const problem = [failure, plan.problem].filter((text) => text !== null).join('\nAlso, ') || null
  return {
    problem,
    targets: [{ ...target, detail }],
    warnings: warning === undefined ? plan.warnings : [warning, ...plan.warnings],
    folder: 'checks',
    scrapeJob: plan.job,
    check,
    setupChanges: plan.changes,
  }
}

/** Runs the check as its job will. `failure` is null if it passes. */
async function runOnce(
  check: Check,
  secrets: CheckSecrets | null,
  options: ScrapeJob['options'],
  { ports }: TargetContext,
  signal: AbortSignal | undefined,
): Promise<Readonly<{ failure: string | null; detail: string; warning?: string | undefined }>> {
  if (check.kind === 'cron')
    return {
      failure: null,
      detail: `${describeTiming(check.timing)}, at most ${printDuration(check.graceMs)} late`,
    }

  // The file of secrets is not written yet
  const checkPorts = { ...ports.checks, readSecretFile: () => Buffer.from(printSecrets(secrets!)) }
  const { state, cause, detail, warning } = await runCheck(check, checkPorts, {
    http: options.http,
    timeoutMs: options.timeoutMs,
    ...(signal && { signal }),
  })
  if (state === 'up') return { failure: null, detail, warning }
  const reason = detail.includes(cause) ? detail : `${cause}: ${detail}`
  if (state === 'down') return { failure: withAdvice(reason, check.address), detail: `down: ${cause}` }
  return { failure: `the server cannot run this check: ${reason}`, detail: `not checked: ${cause}` }
}

/** Records this machine's time zone unless one is given, because the nodes of a hive may have different ones. */
function withTimeZone(job: CronCheck, listed: readonly FileTarget[], nowMs: number): CronCheck {
  // A job that is listed without a zone must not differ when the same command adds it again
  const isListedAlike = listed.some(
    ({ check }) =>
      check?.kind === 'cron' && check.address === job.address && isDeepStrictEqual(check.timing, job.timing),
  )
  if (job.timing.timezone !== '' || isListedAlike) return job
  return { ...job, timing: { ...job.timing, timezone: machineZoneName(nowMs) ?? '' } }
}
