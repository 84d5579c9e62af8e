// The result of a backtest, from /api/promhive/backtest and `promhive tool backtest --format=json`. Times are ms since
// the epoch. A backtest evaluates rules over stored samples, to show which alerts they would have raised.
import type { LabelMap } from './prometheus-responses.ts'

export type Backtest = Readonly<{
  startMs: number
  endMs: number
  rules: readonly RuleBacktest[]
  /**
   * Selectors that read the result of a recording rule in the backtested files, but lack its samples. If there are any,
   * alerts may be missing.
   */
  unrecorded: readonly string[]
  /** Null if the routes of the Alertmanager are unknown; a warning says why. */
  notifications: NotificationBacktest | null
  warnings: readonly string[]
}>

export type RuleBacktest = Readonly<{
  group: string
  name: string
  intervalMs: number
  evaluations: number
  /** The number of evaluations that failed, with the first failure; null if none did. */
  failures: Readonly<{ count: number; firstAtMs: number; message: string }> | null
  alerts: readonly BacktestAlert[]
}>

export type BacktestAlert = Readonly<{ labels: LabelMap; periods: readonly AlertPeriod[] }>

/** A time in which an alert was pending or firing without a break. */
export type AlertPeriod = Readonly<{
  activeAtMs: number
  /** Null if it was only pending. */
  firedAtMs: number | null
  /** The first evaluation without the alert; null if it was still active at the end. */
  endedAtMs: number | null
  /**
   * The value and the annotations when it began to fire. Only the first 1,000 periods of a rule that fired have them.
   */
  value?: string
  annotations?: LabelMap
}>

export type NotificationBacktest = Readonly<{
  /** Where the routes are from, such as `the embedded Alertmanager`. */
  origin: string
  /** The receivers to which firing alerts were routed, even if they were not notified. */
  receivers: readonly BacktestReceiver[]
  /** The first 1,000 notifications. */
  first: readonly BacktestNotification[]
}>

export type BacktestReceiver = Readonly<{
  name: string
  /**
   * `integration` is a text such as `slack[0]`. `resolved` counts the notifications that have no firing alert.
   */
  integrations: readonly Readonly<{ integration: string; notifications: number; resolved: number }>[]
}>

export type BacktestNotification = Readonly<{
  atMs: number
  receiver: string
  integration: string
  reason: string
  groupLabels: LabelMap
  /** The numbers of alerts in the notification. */
  firing: number
  resolved: number
}>
