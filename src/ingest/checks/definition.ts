// Defines a check by the labels of a target, and parses and prints these:
//
//   - targets: ["https://shop.example.org"]
//     labels: { __promhive_check__: "true", __promhive_check_keyword__: Add to cart }
//
// The scheme of the address is the kind of the check. Such a file is valid for Prometheus and for older releases, which
// must not scrape these targets. So the job keeps only targets with `supportLabel`, which they do not set.
import { checkKinds, type CheckKind } from '../../../protocols/http/checks.ts'
import { failure, success, type Result } from '../../core/base/result.ts'
import { parseDuration, printDuration } from '../../core/model/duration.ts'
import { labelPairs, labelValue, quote, type Labels } from '../../core/model/labels.ts'
import { parseHttpUrl } from '../../core/ports/http-url.ts'
import { defaultGraceMs, optionsOfTiming, parseTiming, type CronTiming } from './cron-timing.ts'
import { parseStatuses, statusItems } from './statuses.ts'

export const checkLabel = '__promhive_check__'
/** The server sets this to `true` before it relabels a target that has `checkLabel`. */
export const supportLabel = '__meta_promhive_checks'
/** The entry of `relabel_configs` that a job of checks needs, in YAML. */
export const keepChecksRule = `{ source_labels: [${supportLabel}], regex: 'true', action: keep }`

export const optionLabels = {
  keyword: '__promhive_check_keyword__',
  status: '__promhive_check_status__',
  insecure: '__promhive_check_insecure__',
  secretFile: '__promhive_check_secret_file__',
  every: '__promhive_check_every__',
  schedule: '__promhive_check_schedule__',
  grace: '__promhive_check_grace__',
  tokenHash: '__promhive_check_token_sha256__',
  // Release 0.11 refuses unknown labels with the prefix above, and can check a job without these
  timezone: '__promhive_timezone__',
  formerNames: '__promhive_former_cron_names__',
} as const
export type CheckOption = keyof typeof optionLabels
/** The options of a check as text. An empty one counts as absent, as a label does. */
export type CheckOptions = Readonly<{ [Option in CheckOption]?: string | undefined }>

export const optionsByKind: Readonly<Record<CheckKind, readonly CheckOption[]>> = {
  http: ['keyword', 'status', 'insecure', 'secretFile'],
  tcp: [],
  tls: ['insecure'],
  ping: [],
  cron: ['every', 'schedule', 'timezone', 'grace', 'tokenHash', 'formerNames'],
}

export type HttpCheck = Readonly<{
  kind: 'http'
  address: string
  /** Text that the page must contain; '' for none. */
  keyword: string
  /** The expected status codes. If there are none, any from 200 to 299 is expected. */
  statuses: readonly number[]
  /** Whether any certificate is accepted. */
  isInsecure: boolean
  /** The name of the file with its secrets (secrets.ts); '' for none. */
  secretFile: string
}>
export type TcpCheck = Readonly<{ kind: 'tcp'; address: string; host: string; port: number }>
export type TlsCheck = Readonly<{ kind: 'tls'; address: string; host: string; port: number; isInsecure: boolean }>
export type PingCheck = Readonly<{ kind: 'ping'; address: string; host: string }>
export type CronCheck = Readonly<{
  kind: 'cron'
  address: string
  name: string
  /** Its earlier names, the oldest first. Its crontab may still report to any of them. */
  formerNames: readonly string[]
  timing: CronTiming
  graceMs: number
  /** The SHA-256 of the job's token. The token itself is stored nowhere. */
  tokenHash: string
}>
/** `address` is the URL in its normal form, such as `tcp://db1:5432`. */
export type Check = NetworkCheck | CronCheck
/** A check for which the server connects to something. */
export type NetworkCheck = HttpCheck | TcpCheck | TlsCheck | PingCheck

export const checkLimits = { addressLengthMax: 2_000, keywordLengthMax: 1_000 } as const

/** The kind of check that an address names by its scheme; null if it names none. */
export function kindOfAddress(address: string): CheckKind | null {
  const scheme = /^([a-z]+):\/\//i.exec(address)?.[1]!.toLowerCase()
  return scheme === 'https' ? 'http' : (checkKinds.find((kind) => kind === scheme) ?? null)
}

/** Parses a check as a user gives it. A problem is a clause that can follow "cannot check ADDRESS: ". */
export function parseCheck(givenAddress: string, options: CheckOptions = {}): Result<Check> {
  const address = givenAddress.trim()
  const kind = kindOfAddress(address)
  if (kind === null) return failure('the address must begin with http://, https://, tcp://, tls://, ping:// or cron://')
  if (address.length > checkLimits.addressLengthMax)
    return failure(`the address is longer than ${checkLimits.addressLengthMax} characters`)

  const foreignOption = allOptions.find((option) => options[option] && !optionsByKind[kind].includes(option))
  if (foreignOption !== undefined) return failure(`a check of the kind ${kind} has no option "${foreignOption}"`)

  const { insecure = '' } = options
  if (!['', 'true', 'false'].includes(insecure)) return failure(`"insecure" must be true or false`)
  const isInsecure = insecure === 'true'

  if (kind === 'http') return parseHttpCheck(address, options, isInsecure)
  const rest = address.slice(`${kind}://`.length).replace(/\/$/, '')
  if (kind === 'cron') return parseCronCheck(rest, options)
  if (kind === 'ping') return parsePingCheck(rest)

  const [, hostText = '', portText] = /^(\[.*\]|[^:]*):(\d+)$/.exec(rest) ?? []
  const urlHost = normalHost(hostText)
  const port = Number(portText)
  if (urlHost === null || !(port >= 1 && port <= 65_535))
    return failure(`give a host and a port from 1 to 65535, as in ${kind}://db1:5432 or ${kind}://[fd00::1]:5432`)
  const endpoint = { address: `${kind}://${urlHost}:${port}`, host: withoutBrackets(urlHost), port }
  return success(kind === 'tls' ? { kind, ...endpoint, isInsecure } : { kind, ...endpoint })
}

/** The check that a target's labels define; null for an ordinary target. */
export function checkOfLabels(labels: Labels): Result<Check> | null {
  const marker = labelValue(labels, checkLabel)
  if (marker === '') return null
  if (marker !== 'true') return failure(`the label ${checkLabel} must be "true"`)

  const options: { [Option in CheckOption]?: string } = {}
  for (const [name, value] of labelPairs(labels)) {
    const option = allOptions.find((candidate) => optionLabels[candidate] === name)
    if (option !== undefined) options[option] = value
    else if (name !== checkLabel && name.startsWith('__promhive_check_'))
      return failure(`the label ${name} is no option of checks`)
  }
  return parseCheck(labelValue(labels, '__address__'), options)
}

/** The inverse of `parseCheck`, together with the check's address. Options that are not set are left out. */
export function optionsOfCheck(check: Check): CheckOptions {
  if (check.kind === 'cron')
    return {
      ...optionsOfTiming(check.timing),
      grace: printDuration(check.graceMs),
      tokenHash: check.tokenHash,
      ...(check.formerNames.length > 0 && { formerNames: check.formerNames.join(',') }),
    }
  return {
    ...(check.kind === 'http' && check.keyword !== '' && { keyword: check.keyword }),
    ...(check.kind === 'http' && check.statuses.length > 0 && { status: statusItems(check.statuses).join(',') }),
    ...(check.kind === 'http' && check.secretFile !== '' && { secretFile: check.secretFile }),
    ...('isInsecure' in check && check.isInsecure && { insecure: 'true' }),
  }
}

/** The labels of a check in a target file, whose target is the check's address. */
export function labelsOfCheck(check: Check): Record<string, string> {
  const options = optionsOfCheck(check)
  const labels: Record<string, string> = { [checkLabel]: 'true' }
  for (const option of allOptions) if (options[option] !== undefined) labels[optionLabels[option]] = options[option]
  // No ranges: a node of release 0.11 would page with CheckCannotRun instead of checking the site
  if (check.kind === 'http' && check.statuses.length > 0) labels[optionLabels.status] = check.statuses.join(',')
  return labels
}

/** The labels with which a cron job keeps its token and its reports when it is saved again at this address. */
export function keptCronLabels(old: CronCheck, address: string): Record<string, string> {
  const formerNames = address === old.address ? old.formerNames : [...new Set([...old.formerNames, old.name])]
  return {
    [optionLabels.tokenHash]: old.tokenHash,
    ...(formerNames.length > 0 && { [optionLabels.formerNames]: formerNames.join(',') }),
  }
}

/** Lists each job under its name and its former ones. */
export function cronJobsByName(jobs: readonly CronCheck[]): ReadonlyMap<string, readonly CronCheck[]> {
  const byName = new Map<string, CronCheck[]>()
  for (const job of jobs)
    for (const name of new Set([job.name, ...job.formerNames])) byName.getOrInsert(name, []).push(job)
  return byName
}

const allOptions = Object.keys(optionLabels) as readonly CheckOption[]

function parseHttpCheck(address: string, options: CheckOptions, isInsecure: boolean): Result<Check> {
  const url = parseHttpUrl(address)
  if (url === null || !plainHost.test(url.hostname)) return failure('the address is not a valid URL')
  if (url.username !== '' || url.password !== '')
    return failure('the address has a user or a password, which pages and notifications would show')
  url.hash = ''

  const { keyword = '', status = '', secretFile = '' } = options
  // Labels can come from discovery, and must not lead to any other file
  if (!/^(?:[\w-]+\.secret)?$/.test(secretFile))
    return failure(`the label ${optionLabels.secretFile} must be the name of a .secret file, without a directory`)
  if (keyword.length > checkLimits.keywordLengthMax)
    return failure(`the keyword is longer than ${checkLimits.keywordLengthMax} characters`)
  if (!keyword.isWellFormed()) return failure('the keyword is not valid text')

  const statuses = status === '' ? [] : parseStatuses(status)
  if (statuses === null)
    return failure(`${quote(status)} is no HTTP status from 200 to 599, and no list of them such as 200,401 or 200-299`)

  const normalAddress = url.href === `${url.origin}/` ? url.origin : url.href
  return success({ kind: 'http', address: normalAddress, keyword, statuses, isInsecure, secretFile })
}

function parsePingCheck(hostText: string): Result<Check> {
  const isBareIpv6 = /^[\da-f.]*:[\da-f.]*:[\da-f.:]*$/i.test(hostText)
  const urlHost = normalHost(isBareIpv6 ? `[${hostText}]` : hostText)
  if (urlHost === null) return failure('give only a host, as in ping://router')
  return success({ kind: 'ping', address: `ping://${urlHost}`, host: withoutBrackets(urlHost) })
}

function parseCronCheck(name: string, options: CheckOptions): Result<Check> {
  const { grace, tokenHash = '' } = options
  if (!/^[a-z\d][\w.-]{0,99}$/i.test(name))
    return failure('give a name of up to 100 letters, digits, dots, dashes and underscores, as in cron://backup')

  const { value: timing, problem } = parseTiming(options)
  if (problem !== null) return failure(problem)

  const parsedGrace = grace ? parseDuration(grace.trim()) : { ms: defaultGraceMs(timing), problem: null }
  if (parsedGrace.problem !== null) return failure(`"grace" must be a duration such as 1h: ${parsedGrace.problem}`)

  if (!/^[\da-f]{64}$/.test(tokenHash))
    return failure(`the label ${optionLabels.tokenHash} must be the SHA-256 of the job's token, in lower-case hex`)

  const formerNames = options.formerNames ? options.formerNames.split(',') : []
  return success({
    kind: 'cron',
    address: `cron://${name}`,
    name,
    formerNames,
    timing,
    graceMs: parsedGrace.ms,
    tokenHash,
  })
}

/** A name or an IP address, as a URL has it. It cannot begin with a dash, and so cannot pass for a program's option. */
const plainHost = /^(?:\w[\w.-]*|\[[\da-f:]+\])$/

/** A host in lower case, with an international name in ASCII, and an IPv6 address in brackets; null if invalid. */
function normalHost(text: string): string | null {
  const hasOtherParts = /[\s/\\?#@]|:\d*$/.test(text)
  const host = hasOtherParts ? undefined : parseHttpUrl(`http://${text}`)?.hostname
  return host !== undefined && plainHost.test(host) ? host : null
}

const withoutBrackets = (host: string): string => host.replace(/^\[|\]$/g, '')
