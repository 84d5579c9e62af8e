// The form of a built-in alerting rule, and the settings on which it may depend.
import type { CheckKind } from '../../../protocols/http/checks.ts'
import type { Service } from './service-files.ts'

export type RuleSettings = Readonly<{
  /** How long a target or site may be down without an alert. */
  downAfterMs: number
  /** How full a disk may be without an alert. */
  diskPercent: number
  /** `global.scrape_interval`. */
  scrapeIntervalMs: number
  /** The names of the scrape jobs. */
  jobs: ReadonlySet<string>
}>

export const defaultDownAfterMs = 300_000
export const defaultDiskPercent = 90

type Definition = Readonly<{
  expr: string
  /** See `AlertingRuleOptions`. */
  precondition?: string
  forMs?: number
  keepFiringForMs?: number
  /** The label `severity`, a template. */
  severity: string
  /** Any further labels. */
  labels?: Readonly<Record<string, string>>
  /** Says where and what is wrong, because it is the title of a notification. */
  summary: string
  /** A page of the manual and an anchor. */
  runbook: string
  /** The value of `checkAnnotation`, which keeps the server from warning of metrics that nothing reports yet. */
  selectorCheck?: 'false' | 'vanished' | undefined
  /** Any further annotations. */
  annotations?: Readonly<Record<string, string>>
}>

export type BuiltInRule = Definition &
  Readonly<{
    /** Unique among the built-in rules. */
    name: string
    /** `machine`, `services`, `monitoring`, `sites`, `checks`, or the name of its service. */
    group: string
    service?: Service
    /** Makes it an alert for checks, which every server with a job of checks has. */
    checks?: Readonly<{
      /** The kinds of checks that must not exist without this alert. */
      kinds: readonly CheckKind[]
      /** The metrics that show the failure, the main one first. */
      metrics: readonly [string, ...string[]]
      /** What differs on a server with rules of its own, where a check must cause no page about anything else. */
      restricted?: Partial<Definition>
    }>
    /** It acts only on targets with a setting that asks for it, so an upgrade may add it to any installation. */
    needsTargetSetting?: true
  }>
