// What a user gives to add a target, in a command or in the browser.
import type { MonitoringSettings } from '../../../protocols/http/targets/target-settings.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { printDuration } from '../../core/model/duration.ts'
import { withoutQuery } from '../../core/model/net/url.ts'
import { defaultGraceMs } from '../../ingest/checks/cron-timing.ts'
import { optionsOfCheck, parseCheck, type Check } from '../../ingest/checks/definition.ts'
import {
  addressOf,
  isJobName,
  isMachineName,
  isName,
  isTeamName,
  jobRule,
  nameRule,
  parseArgument,
  unsetTokenHash,
  type Argument,
} from './argument.ts'
import { sitesJob } from './jobs.ts'
import { parseSettings } from './settings.ts'

export type TargetKind = Argument['kind']

export type TargetRequest = MonitoringSettings & TargetDescription

type TargetDescription = Readonly<{
  /** In one of the forms of argument.ts. */
  target: string
  /** The label `instance`, or its part before an exporter's port. */
  name?: string
  /** The label `job`. Web sites and machines with several exporters cannot have their own. */
  job?: string
  /** The label `machine`, or `none`. Without this, a changed target keeps its machine. */
  machine?: string
  /** The label `team`, or `none`. Without this, a changed target keeps its team. */
  team?: string
  /** The ports on which a machine's exporters are looked for. */
  ports?: readonly number[]
  /** Text that the page of a site must contain. */
  keyword?: string
  /** The HTTP statuses with which a site may respond, such as `401`, `200,401` or `200-299`. */
  status?: string
  /** Accepts any certificate. */
  insecure?: boolean
  /** The login or the headers of a site's check, by their names in lower case. */
  headers?: Readonly<Record<string, string>>
  /** Returns the proxy for a site's URL, in place of its job's. It may have a password. Null removes a kept one. */
  chooseProxy?: (url: string) => string | null
  /** The id of the target that is being changed. Its headers and proxy apply if none are given. */
  oldId?: string
  /** Lets a new host get the credentials of the job. */
  jobCredentials?: boolean
  /** How often a cron job runs, and how late it may be. */
  everyMs?: number
  graceMs?: number
  /** The cron expression of a job, in place of `everyMs`. */
  schedule?: string
  /** The time zone of a cron job's machine. */
  timezone?: string
}>

/** `check` is null for exporters. That of a cron job has no token yet. */
export type ParsedRequest = Readonly<{ argument: Argument; check: Check | null; settings: MonitoringSettings }>

/** With a keyword or a status, even the URL of /metrics is a web site. */
export function parseTarget(
  request: Readonly<{ target: string; keyword?: string | undefined; status?: string | undefined }>,
): Argument {
  return parseArgument(request.target, { isPage: request.keyword !== undefined || request.status !== undefined })
}

/** Throws unless the request is valid. `present` describes the target that is being changed. */
export function parseRequest(request: TargetRequest, present: Omit<TargetRequest, 'target'> = {}): ParsedRequest {
  const { keyword, status, insecure, everyMs, graceMs, schedule, timezone } = request
  // A name or a job that was written by hand may stay, so only new ones are checked
  const name = request.name === present.name ? undefined : request.name
  const job = request.job === present.job ? undefined : request.job
  const refusal = (message: string): Error => new PromhiveError('BAD_REQUEST', message)
  if (name !== undefined && !isName(name)) throw refusal(`cannot use ${JSON.stringify(name)}: a name has ${nameRule}`)
  if (job !== undefined && !isJobName(job)) throw refusal(`cannot use ${JSON.stringify(job)}: a job has ${jobRule}`)
  if (request.machine !== undefined && !isMachineName(request.machine))
    throw refusal(`cannot use ${JSON.stringify(request.machine)} for a machine: give a host or a name`)
  if (request.team !== undefined && !isTeamName(request.team))
    throw refusal(`cannot use ${JSON.stringify(request.team)} for a team: give a name of up to 100 characters, or none`)
  // As from an unset variable of the shell. The check would then pass with any page
  if (keyword?.trim() === '' || status?.trim() === '') throw refusal('cannot use an empty keyword or status')

  const options = {
    keyword,
    status,
    insecure: insecure === true ? 'true' : undefined,
    every: everyMs === undefined ? undefined : printDuration(everyMs),
    schedule,
    timezone,
    grace: graceMs === undefined ? undefined : printDuration(graceMs),
  }
  const [givenOption] = Object.entries(options).flatMap(([option, value]) => (value === undefined ? [] : [option]))
  const argument = parseTarget(request)
  const address = addressOf(argument)
  const settings = parseSettings(request, argument.kind, present)
  if (request.headers !== undefined && argument.kind !== 'site')
    throw refusal(`cannot add ${address}: only the check of a web site can have a login or headers of its own`)
  if (request.chooseProxy !== undefined && argument.kind !== 'site')
    throw refusal('cannot use --proxy: only the check of a web site can have one')

  // The rules that `promhive init` writes tell sites from other targets by the job label
  if (job !== undefined && (argument.kind === 'site' || job === sitesJob))
    throw refusal(`cannot use the job ${job}: all web sites, and only they, have the job ${sitesJob}`)

  if (argument.kind === 'machine' || argument.kind === 'exporter') {
    if (givenOption === undefined) return { argument, check: null, settings }
    throw refusal(
      `cannot add ${address}: "${givenOption}" is an option of checks, whose address begins with a scheme such as https:// or cron://`,
    )
  }

  const tokenHash = argument.kind === 'cron' ? unsetTokenHash : undefined
  const { value: check, problem } = parseCheck(address, { ...options, tokenHash })
  if (problem !== null) throw refusal(`cannot check ${withoutQuery(address)}: ${problem}`)
  return { argument, check, settings }
}

/** The part of a request that gives a check its options. */
export function optionsOfRequest(check: Check): Omit<TargetRequest, 'target'> {
  if (check.kind === 'cron') {
    const { timing, graceMs } = check
    return {
      ...(timing.kind === 'interval' ? { everyMs: timing.everyMs } : { schedule: timing.schedule }),
      ...(timing.timezone !== '' && { timezone: timing.timezone }),
      graceMs,
    }
  }

  const { keyword, status, insecure } = optionsOfCheck(check)
  return {
    ...(keyword !== undefined && { keyword }),
    ...(status !== undefined && { status }),
    ...(insecure !== undefined && { insecure: true }),
  }
}

/** Leaves out the default grace of a cron job, so that it follows a change of the period. */
export function chosenOptionsOf(check: Check): Omit<TargetRequest, 'target'> {
  const options = { ...optionsOfRequest(check) }
  if (check.kind === 'cron' && check.graceMs === defaultGraceMs(check.timing)) delete options.graceMs
  return options
}

export const hasOptions = (check: Check): boolean => Object.keys(optionsOfRequest(check)).length > 0
