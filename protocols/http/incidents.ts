// The API for the record of incidents, which is the server's stored history of alerts. An incident is one alert from
// pending to resolved. Times are ms since the epoch.
//
//   GET /api/promhive/incidents                 IncidentList      parameters: the filter, `limit` (100, at most 1,000) and `after`
//   GET /api/promhive/incidents/summary         IncidentSummary   parameters: the filter, and `timezone` (such as Europe/Berlin; UTC)
//   GET /api/promhive/incidents/notifications   NotificationCount parameters: the filter
//   GET /api/promhive/incidents/‹id›            Incident          status 404 if it is unknown, has expired, or is another tenant's
//   GET /api/promhive/incidents/‹id›/markdown   a string          parameter: `timezone`
//
// All have the envelope of /api/v1: the types below are its `data`, and its `warnings` say what is incomplete.
// The filter consists of these parameters:
//
//   start, end   incidents that were active at some time in this range, as RFC 3339 or Unix seconds. Default: all
//   match[]      selectors such as {alertname="Down"}, of which one must match `labels`, with or without `addedLabels`
//   receiver     only incidents of which this receiver was notified
//   state        an IncidentState; may be repeated. Default: all but `cleared`
//   undelivered  `true`: only incidents with `failedReceivers`
import type { LabelMap } from './prometheus-responses.ts'

export const incidentsPath = '/api/promhive/incidents'

/** `cleared`: the alert ended while it was pending. */
export const incidentStates = ['pending', 'firing', 'resolved', 'cleared'] as const
export type IncidentState = (typeof incidentStates)[number]

/**
 * `resolved`: its rule or sender reported the end. `expired`: its sender stopped repeating it.
 * `unknown`: nobody saw the end, for example because the rule was removed. The time is then an estimate.
 */
export type EndReason = 'resolved' | 'expired' | 'unknown'

/**
 * A rule has resolved its alert because the alert's data ended, so the problem may still exist. `down`: the scrapes of
 * the target failed. `gone`: the target has vanished, or the server that scrapes it stopped sending. `removed`: a user
 * removed the target. `rule-removed`: a user deleted the saved rule.
 */
export type DataEnd = Readonly<{
  cause: 'down' | 'gone' | 'removed' | 'rule-removed'
  /** The labels of the target. After a removal, those of the alert. */
  target: LabelMap
  /** Whether the same happened to further targets of the alert. */
  hasOtherTargets: boolean
}>

export type ListedIncident = Readonly<{
  /** Permanent, the same on all nodes, and safe in a URL. */
  id: string
  /**
   * `rule`: a rule of this server or hive. `posted`: another program sent it to the embedded Alertmanager.
   * `samples`: read from the series ALERTS, for the time before the record began. It then has only labels and times.
   */
  source: 'rule' | 'posted' | 'samples'
  state: IncidentState
  /** As in the rule and in ALERTS, or as they were posted. */
  labels: LabelMap
  /** What external labels and alert relabelling have added or changed for the embedded Alertmanager. */
  addedLabels: LabelMap
  /** As they were when the alert fired, or when it became pending if it has not fired. Long texts are shortened. */
  annotations: LabelMap
  startMs: number
  /** Null if it has only been pending. */
  firedMs: number | null
  /** Both are null while it is active. */
  endMs: number | null
  endReason: EndReason | null
  /** Only with the reason `resolved`. Missing after a real recovery. */
  dataEnd?: DataEnd
  /** The receivers that were notified while it fired, and the number of these notifications in its timeline. */
  receivers: readonly string[]
  notifications: number
  /**
   * The receivers for which every notification about the firing alert has failed. If it ended before anybody was
   * notified, the receiver for which it waited. Missing if there are none.
   */
  failedReceivers?: readonly string[]
  /** Who acknowledged it last; null if nobody did. */
  acknowledgedBy: string | null
  wasSilenced: boolean
  /** When the last of its silences, and of its acknowledgements, has ended or will end. Missing if it had none. */
  silencedUntilMs?: number
  acknowledgedUntilMs?: number
}>

export type IncidentList = Readonly<{
  /** The latest start first. */
  incidents: readonly ListedIncident[]
  /** The number of incidents on all pages. */
  total: number
  /** The parameter `after` for the next page; null on the last one. A page of long incidents has fewer than `limit`. */
  next: string | null
  /** When the record began. Earlier incidents are read from samples. */
  recordedSinceMs: number
}>

export type Incident = ListedIncident &
  Readonly<{
    /** The rule as it was then. Null unless `source` is `rule`. */
    rule: Readonly<{ expr: string; forMs: number; group: string; file: string }> | null
    /** The value of the expression, from the same time as the annotations; null without a rule. */
    value: string | null
    /** The link that the sender of a posted alert gave; otherwise ''. It may have any scheme. */
    generatorUrl: string
    /** Oldest first. Only the embedded Alertmanager adds events other than `pending`, `fired` and `ended`. */
    timeline: readonly IncidentEvent[]
    /** Whether events in the middle of a long timeline were dropped. */
    isTimelineShortened: boolean
    /** The deployments (changes of a program's version) nearest to its start, oldest first. Missing in release 0.5. */
    deployments?: readonly IncidentDeployment[]
  }>

/** `isRelated`: it was on the machine of the alert, or in its pod, namespace or job. */
export type IncidentDeployment = Readonly<{ atMs: number; text: string; isRelated: boolean }>

/**
 * The number of delivered notifications, including those about resolved alerts. A notification about several alerts
 * counts once. If `isComplete` is false, the real number is higher.
 */
export type NotificationCount = Readonly<{ count: number; lastMs: number | null; isComplete: boolean }>

export type IncidentEvent = Readonly<{ atMs: number }> &
  (
    | Readonly<{ kind: 'pending' | 'fired' }>
    | Readonly<{ kind: 'ended'; reason: EndReason; dataEnd?: DataEnd }>
    | Readonly<{
        kind: 'notified'
        receiver: string
        /** Such as `slack[0]`. */
        integration: string
        /** What the notification said about this alert. */
        status: 'firing' | 'resolved'
        /** Of consecutive failures, only the first is listed. */
        outcome: 'sent' | 'failed'
        /**
         * Why it was sent, such as `first notification`, or the error. A tenant gets '' if the text may quote other
         * alerts.
         */
        detail: string
        /**
         * The two parts of `detail`. An `error` with the outcome `sent` means that the notification went out as plain
         * text, because of that error.
         */
        reason?: string
        error?: string
      }>
    /**
     * `untilMs` is the end of the silence after its last change. A tenant gets '' for the texts of a silence that is
     * not its own.
     */
    | Readonly<{ kind: 'silenced'; silenceId: string; createdBy: string; comment: string; untilMs: number }>
    | Readonly<{ kind: 'acknowledged'; silenceId: string; name: string; note: string; untilMs: number }>
    /** A silence or an acknowledgement ended before the incident did. */
    | Readonly<{ kind: 'unsilenced'; silenceId: string }>
    /** `by` has the labels of the inhibiting alert; a tenant gets none of another tenant's. */
    | Readonly<{ kind: 'inhibited'; by: LabelMap }>
    /** The alert was muted by these time intervals of its route. */
    | Readonly<{ kind: 'muted'; intervals: readonly string[] }>
  )

/** An incident is short if it fired for less than this. */
export const shortIncidentMs = 5 * 60_000
/** Night is from the first of these hours to the second. */
export const nightHours = [22, 7] as const

export type IncidentCounts = Readonly<{
  incidents: number
  /** The incidents about which a receiver was notified. */
  paged: number
  /** The incidents with `failedReceivers`. */
  undelivered?: number
  /** The incidents that began to fire at night. `pagedAtNight` counts those among them that paged. */
  atNight: number
  pagedAtNight: number
  /** The incidents that have ended and were short. `pagedShort` counts those among them that paged. */
  short: number
  pagedShort: number
  /** The sum of the times for which they fired. */
  firingMs: number
}>

export type IncidentSummary = Readonly<{
  total: IncidentCounts
  /**
   * By `alertname`, ordered by `paged` and then by `incidents`. `lastId` is the latest incident, whose `rule` leads to
   * a backtest.
   */
  rules: readonly (IncidentCounts & Readonly<{ name: string; lastId: string }>)[]
  /** Only the first 1,000 rules are listed. */
  rulesLeftOut: number
  /** The numbers of incidents by receiver, the largest first. */
  receivers: readonly Readonly<{ name: string; paged: number }>[]
}>
