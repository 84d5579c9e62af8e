// The report of `promhive try`, and the wording that its page and the terminal share.
//
// A trial runs Promhive (`ours`) beside a Prometheus (`theirs`), and compares them. Each comparison has a subject and a
// verdict. A remark is any other finding, such as a rule that cannot fire.

export const trialPath = '/api/promhive/trial'
export const migrationGuidePath = `${trialPath}/migration.md`

export const subjects = {
  rule: 'Results of rules',
  panel: 'Queries of panels',
  definition: 'Definitions of rules',
  target: 'Targets',
  series: 'Counts of series',
  stored: 'Stored series',
  alert: 'Alerts',
} as const
/** `version`: the two differ by a known change between versions of Prometheus. */
export const verdicts = {
  equal: 'Equal',
  different: 'Different',
  version: 'Changed in Prometheus',
  unknown: 'Not compared',
} as const
export type Subject = keyof typeof subjects
export type Verdict = keyof typeof verdicts

export type Outcome = Readonly<{
  verdict: Verdict
  detail: string
  remedy?: string
  /** When the verdict was made, and on how many series. */
  atMs?: number
  series?: number
  /** Both are relative, each to the URL of its server. */
  links?: Readonly<{ ours: string; theirs: string }>
}>
export type Comparison = Outcome & Readonly<{ subject: Subject; name: string }>
export type Remark = Readonly<{ name: string; detail: string; remedy?: string }>
export type Usage = Readonly<{ cores: number; memoryBytes: number }>

export type TrialReport = Readonly<{
  prometheus: Readonly<{ url: string; version: string }>
  // Whether the trial also scrapes the targets itself, which it does with --config.file
  scrapes: boolean
  /** What the first round of comparisons is doing; '' once it is complete. */
  progress: string
  /** Why parts of the report are missing or outdated. */
  problems: readonly string[]
  samplesRead: number
  /** Null without --max-samples. */
  samplesMax: number | null
  comparisons: readonly Comparison[]
  // The things that a migration would not carry over
  obstacles: readonly Remark[]
  /** Without figures, `note` says why. */
  cost: Readonly<{ figures: Readonly<{ ours: Usage; theirs: Usage }> | null; note: string }>
  cannotFire: readonly Remark[]
  /** Rules with a range that is no longer than the interval of its samples. */
  shortRanges: readonly Remark[]
  noisiest: readonly Remark[]
  /** The notifications that the trial would have sent. */
  notified: readonly Remark[]
  /** Flags and settings that the trial does not apply, although `serve` would. */
  switchedOff: readonly Remark[]
}>

export const isDifference = ({ verdict }: Outcome): boolean => verdict === 'different' || verdict === 'version'
export const withVerdict = (comparisons: readonly Comparison[], wanted: Verdict): Comparison[] =>
  comparisons.filter(({ verdict }) => verdict === wanted)

/** For each subject that has comparisons, their numbers in the order of `verdicts`. */
export function tallyOf({ comparisons }: TrialReport): Readonly<{ title: string; counts: readonly number[] }>[] {
  return Object.entries(subjects).flatMap(([key, title]) => {
    const ofSubject = comparisons.filter(({ subject }) => subject === key)
    if (ofSubject.length === 0) return []
    const counts = Object.keys(verdicts).map((verdict) => withVerdict(ofSubject, verdict as Verdict).length)
    return [{ title, counts }]
  })
}

/** The report's lists of remarks that are not empty, other than `obstacles` and `switchedOff`, with their titles. */
export function listsOf({
  cannotFire,
  shortRanges,
  noisiest,
  notified,
}: TrialReport): (readonly [title: string, remarks: readonly Remark[]])[] {
  const lists = {
    'Rules that cannot fire': cannotFire,
    'Rules with too short a range': shortRanges,
    'Noisiest rules of the last week': noisiest,
    'Would have been notified': notified,
  }
  return Object.entries(lists).filter(([, remarks]) => remarks.length > 0)
}

/** Rows of name, Promhive's figure, that of Prometheus, and their ratio. */
export function costRows({ cost: { figures } }: TrialReport): string[][] {
  if (figures === null) return []
  const row = (name: string, key: keyof Usage, text: (value: number) => string): string[] => {
    const ours = figures.ours[key]
    const theirs = figures.theirs[key]
    const ratio = theirs > 0 ? `${(ours / theirs).toFixed(1)} ×` : ''
    return [name, text(ours), text(theirs), ratio]
  }
  return [
    row('CPU', 'cores', (cores) => `${(100 * cores).toFixed(1)} % of a core`),
    row('Memory', 'memoryBytes', (bytes) => `${Math.round(bytes / 2 ** 20)} MiB`),
  ]
}

/** The advice with which the report ends. */
export function nextStepOf({ comparisons, scrapes, progress, problems, obstacles }: TrialReport): string {
  if (problems.length > 0) return 'This report is incomplete. Solve the problems at its top.'
  if (progress !== '') return 'Let the comparison finish.'
  if (withVerdict(comparisons, 'different').length > 0) return 'Find the cause of each difference before you migrate.'
  if (!scrapes)
    return 'Run the trial with the flags and the --config.file of your Prometheus, to compare targets, stored series, alerts and cost.'
  // Stored series do not count: Prometheus 3 writes le="1" as le="1.0", so most targets differ even after the remedies
  if (comparisons.some((comparison) => isDifference(comparison) && comparison.subject !== 'stored'))
    return 'Apply the remedies before you migrate: a change in Prometheus can stop an alert from firing.'
  const needsReview = obstacles.length > 0 || comparisons.some(({ verdict }) => verdict !== 'equal')
  const reviewAdvice = needsReview ? 'Check what is not equal or would not move. ' : ''
  return `${reviewAdvice}Let the trial run through a busy day, and then migrate.`
}

export function readingText({ samplesRead, samplesMax }: TrialReport): string {
  const limit = samplesMax === null ? '' : ` of at most ${samplesMax.toLocaleString('en')}`
  return `Has read ${samplesRead.toLocaleString('en')}${limit} samples.`
}

/** What "equal" means for a rule or panel. */
export const scopeText = ({ scrapes }: TrialReport): string =>
  scrapes
    ? 'A query is equal if both engines agree, and it finds the same series in what Promhive has stored.'
    : 'Only the engines are compared. Without --config.file, it is unknown whether Promhive would store the same series.'

/** When a verdict was made, and on how many series; '' before the first attempt. */
export function basisText(
  { atMs, series }: Pick<Outcome, 'atMs' | 'series'>,
  timeText: (ms: number) => string,
): string {
  if (atMs === undefined) return ''
  return series === undefined ? timeText(atMs) : `${timeText(atMs)}, ${series.toLocaleString('en')} series`
}
