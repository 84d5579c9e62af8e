// Makes targets from discovered labels: adds defaults, relabels and checks them, and finds the URL and the time within
// the interval.
// Source: prometheus scrape/target.go (PopulateLabels, Target.URL, Target.offset).
import { fnv1a } from '../../core/model/label-bytes.ts'
import { escapeQuery, percentEncode } from '../../core/base/escapes.ts'
import {
  compareText,
  labelsFrom,
  labelsKey,
  labelValue,
  mergeLabels,
  quote,
  withLabel,
  type Labels,
} from '../../core/model/labels.ts'
import { parseDuration, printDuration } from '../../core/model/duration.ts'
import type { TargetGroup } from '../../core/model/target-group.ts'
import { checkLabel, checkOfLabels, supportLabel, type Check } from '../checks/definition.ts'
import type { Relabeling } from '../relabel/relabel.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { failure, success, type Result } from '../../core/base/result.ts'
import type { ScrapeOptions } from './options.ts'

export type Target = Readonly<{
  /** Equal for targets that are the same: those with equal URLs and equal labels, except for `__meta_…`. */
  key: string
  /** The labels for the target's series: those that do not start with `__`. */
  labels: Labels
  /** All labels after relabelling, without `__meta_…`. */
  allLabels: Labels
  /** Labels before relabelling. */
  discovered: Labels
  /** For a check, the address that it checks. */
  url: string
  /** Null for an ordinary target, whose metrics are requested. */
  check: Result<Check> | null
  intervalMs: number
  timeoutMs: number
  scrapeNativeHistograms: boolean
  alwaysScrapeClassicHistograms: boolean
  convertClassicHistogramsToNhcb: boolean
  /** '' = TCP. */
  unixSocket: string
}>

const nativeLabel = '__scrape_native_histograms__'
const classicLabel = '__always_scrape_classic_histograms__'
const convertLabel = '__convert_classic_histograms_to_nhcb__'
const unixSocketLabel = '__unix_socket__'

/** The labels with which a target overrides an option of its job. `description` names the option in errors. */
const histogramSwitches = [
  { label: convertLabel, option: 'convertClassicHistogramsToNhcb', description: 'convert classic histograms to nhcb' },
  { label: classicLabel, option: 'alwaysScrapeClassicHistograms', description: 'always scrape classic histograms' },
  { label: nativeLabel, option: 'scrapeNativeHistograms', description: 'scrape native histograms' },
] as const

/** Labels of a target before relabelling: its own, then those of its group, then the defaults of the job. */
export function discoveredLabels(options: ScrapeOptions, target: Labels, group: Labels): Labels {
  const labels = mergeLabels(jobDefaultLabels(options), mergeLabels(group, target))
  return labelValue(labels, checkLabel) === '' ? labels : withLabel(labels, supportLabel, 'true')
}

const defaultsByJob = new WeakMap<ScrapeOptions, Labels>()

function jobDefaultLabels(options: ScrapeOptions): Labels {
  const cached = defaultsByJob.get(options)
  if (cached !== undefined) return cached
  const defaults = labelsFrom([
    ['job', options.jobName],
    ['__scrape_interval__', printDuration(options.intervalMs)],
    ['__scrape_timeout__', printDuration(options.timeoutMs)],
    ['__metrics_path__', options.metricsPath],
    ['__scheme__', options.scheme],
    [convertLabel, String(options.convertClassicHistogramsToNhcb)],
    [classicLabel, String(options.alwaysScrapeClassicHistograms)],
    [nativeLabel, String(options.scrapeNativeHistograms)],
    ...Object.entries(options.params).map(([name, values]) => [`__param_${name}`, values[0] ?? ''] as const),
  ])
  defaultsByJob.set(options, defaults)
  return defaults
}

export type Populated = Readonly<{ target: Target } | { dropped: Labels } | { problem: string }>

/** A target of a group: usable, dropped by relabelling (with its discovered labels), or invalid. */
export function populateTarget(
  options: ScrapeOptions,
  relabeling: Relabeling,
  targetLabels: Labels,
  group: Labels,
): Populated {
  const discovered = discoveredLabels(options, targetLabels, group)
  const relabeled = relabeling.apply(discovered)
  if (relabeled === null) return { dropped: discovered }
  const address = labelValue(relabeled, '__address__')
  if (address === '') return { problem: 'no address' }
  const check = checkOfLabels(relabeled)
  if (check === null && address.includes('/')) return { problem: `${quote(address)} is not a valid hostname` }

  const { value: intervalMs, problem: intervalProblem } = parseLabelDuration(
    relabeled,
    '__scrape_interval__',
    'interval',
  )
  if (intervalProblem !== null) return { problem: intervalProblem }
  const { value: timeoutMs, problem: timeoutProblem } = parseLabelDuration(relabeled, '__scrape_timeout__', 'timeout')
  if (timeoutProblem !== null) return { problem: timeoutProblem }
  if (timeoutMs > intervalMs) {
    const timeoutText = quote(labelValue(relabeled, '__scrape_timeout__'))
    const intervalText = quote(labelValue(relabeled, '__scrape_interval__'))
    return { problem: `scrape timeout cannot be greater than scrape interval (${timeoutText} > ${intervalText})` }
  }

  const switches: Record<string, boolean> = {}
  for (const { label, description, option } of histogramSwitches) {
    const text = labelValue(relabeled, label)
    const value = text === '' ? options[option] : parseBool(text)
    if (value === null)
      return { problem: `error parsing ${description}: strconv.ParseBool: parsing ${quote(text)}: invalid syntax` }
    switches[label] = value
  }

  const allLabels: string[] = []
  let hasInstance = false
  for (let i = 0; i < relabeled.length; i += 2) {
    const name = relabeled[i]!
    const value = relabeled[i + 1]!
    if (name.startsWith('__meta_')) continue
    if (name === 'instance') hasInstance = true
    if (!value.isWellFormed()) return { problem: `invalid label value for ${quote(name)}: ${quote(value)}` }
    allLabels.push(name, value)
  }
  if (!hasInstance) insertSorted(allLabels, 'instance', address)

  const url = check === null ? targetUrl(allLabels, options.params) : (check.value?.address ?? address)
  return {
    target: Object.freeze({
      // Not labelsKey: nodes of all releases must hash the same text to agree on who scrapes the target, and when.
      key: [url, ...allLabels].join('\xff'),
      labels: publicLabels(allLabels),
      allLabels,
      discovered,
      url,
      check,
      intervalMs,
      timeoutMs,
      convertClassicHistogramsToNhcb: switches[convertLabel]!,
      alwaysScrapeClassicHistograms: switches[classicLabel]!,
      scrapeNativeHistograms: switches[nativeLabel]!,
      unixSocket: labelValue(allLabels, unixSocketLabel),
    }),
  }
}

/** For each target of a group, the result of `populateTarget`. Problems name their target. */
export function populateGroup(options: ScrapeOptions, relabeling: Relabeling, group: TargetGroup): Populated[] {
  return group.targets.map((targetLabels, i) => {
    const populated = populateTarget(options, relabeling, targetLabels, group.labels)
    return 'problem' in populated
      ? { problem: `instance ${i} in group ${group.source}: ${populated.problem}` }
      : populated
  })
}

function parseLabelDuration(labels: Labels, name: string, what: 'interval' | 'timeout'): Result<number> {
  const { ms, problem } = parseDuration(labelValue(labels, name))
  if (problem !== null) return failure(`error parsing scrape ${what}: ${problem}`)
  return ms === 0 ? failure(`scrape ${what} cannot be 0`) : success(ms)
}

/** Go's strconv.ParseBool; null if it returns an error. */
function parseBool(text: string): boolean | null {
  if (/^(1|t|T|TRUE|true|True)$/.test(text)) return true
  return /^(0|f|F|FALSE|false|False)$/.test(text) ? false : null
}

function insertSorted(labels: string[], name: string, value: string): void {
  let i = 0
  while (i < labels.length && compareText(labels[i]!, name) < 0) i += 2
  labels.splice(i, 0, name, value)
}

function publicLabels(labels: Labels): Labels {
  const out: string[] = []
  for (let i = 0; i < labels.length; i += 2) if (!labels[i]!.startsWith('__')) out.push(labels[i]!, labels[i + 1]!)
  return out
}

/**
 * The URL as Go's net/url prints it, with an escaped path and parameters sorted by name.
 * `__param_<name>` replaces the first value of a parameter.
 */
export function targetUrl(labels: Labels, params: Readonly<Record<string, readonly string[]>>): string {
  const query = new Map<string, string[]>(Object.entries(params).map(([name, values]) => [name, values.slice()]))
  for (let i = 0; i < labels.length; i += 2) {
    if (!labels[i]!.startsWith('__param_')) continue
    const name = labels[i]!.slice('__param_'.length)
    const values = query.get(name)
    if (values === undefined || values.length === 0) query.set(name, [labels[i + 1]!])
    else values[0] = labels[i + 1]!
  }

  const parts: string[] = []
  for (const [name, values] of [...query].sort(([a], [b]) => compareText(a, b))) {
    for (const value of values) parts.push(`${escapeQuery(name)}=${escapeQuery(value)}`)
  }

  const path = labelValue(labels, '__metrics_path__')
  const scheme = labelValue(labels, '__scheme__')
  const absolutePath = path === '' || path.startsWith('/') ? path : `/${path}`
  const schemePrefix = scheme === '' ? '' : `${scheme}:`
  const queryString = parts.length === 0 ? '' : `?${parts.join('&')}`
  return `${schemePrefix}//${labelValue(labels, '__address__')}${escapePath(absolutePath)}${queryString}`
}

function escapePath(text: string): string {
  if (/^[\w/.-]*$/.test(text)) return text
  // Unlike JavaScript, Go escapes `!'()*` in a path, and leaves `$&+,/:;=@` unescaped.
  return encodeURIComponent(text.toWellFormed())
    .replace(/[!'()*]/g, percentEncode)
    .replace(/%(24|26|2B|2C|2F|3A|3B|3D|40)/g, decodeURIComponent)
}

/** The hash of the parts' UTF-8. */
export function fnv1a64(...parts: string[]): bigint {
  return BigInt(`0x${fnv1a(utf8Bytes(parts.join('')))}`)
}

/**
 * The seed that gives servers with the same targets different scrape times. Made from the host's name and the external
 * labels as text.
 */
export function offsetSeed(hostName: string, externalLabels: string): bigint {
  return fnv1a64(hostName, externalLabels)
}

/** When the target is scraped within the interval, in ms. The same on all nodes with this seed. */
export function slotOffset(target: Target, seed: bigint): number {
  const hash = fnv1a64(target.key) ^ seed
  const intervalMs = Math.max(1, Math.round(target.intervalMs))
  return Number(hash % BigInt(intervalMs))
}

/** Equal for targets that differ only in options of their scrapes, and therefore have the same series. */
export function keyWithoutOptions({ url, labels }: Target): string {
  return labelsKey([url, ...labels])
}
