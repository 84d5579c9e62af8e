// What is known of the deliveries of one integration, and how two nodes' records of it are merged.
//
// A failure lasts from the first failed attempt until a success, a change of the integration's settings, or a
// dismissal. Events are compared by `order`, a logical clock: the wall time, raised if necessary above all events that
// the node knows. So a clock that is wrong or steps back cannot hide an event.
//
// A success ends every failure that began before it, even one with later attempts. A node that was cut off, and failed
// while the others delivered, therefore does not bring its failure into the hive.

/** `isTest`: a user has tested the receiver, and no real alert was sent. */
export type Success = Readonly<{ atMs: number; isTest: boolean }>

/**
 * `recoveredMs`: when a node last succeeded after its own attempt had failed. Later successes keep it, for the nodes
 * that were down at that time.
 */
type SharedSuccess = Success & Readonly<{ recoveredMs?: number }>

export type Failure = Readonly<{
  /** `sinceMs` is the time of the first failed attempt, and `atMs` that of the last. */
  sinceMs: number
  atMs: number
  /** Has no secret, but may quote any alert of the notification. */
  error: string
  /** Whether a notification was given up. */
  hasGivenUp: boolean
}>

export type DeliveryRecord = Readonly<{
  success: (SharedSuccess & Readonly<{ order: number }>) | null
  /**
   * `firstOrder` is the logical time of the first failed attempt, and `order` that of the last. `digest` identifies the
   * settings with which the last attempt was made.
   */
  failure: (Failure & Readonly<{ firstOrder: number; order: number; digest: number | null }>) | null
  /** The `order` of the last success or change of settings. Failures that began until then are over. */
  clearedOrder: number | null
}>

export const emptyRecord: DeliveryRecord = { success: null, failure: null, clearedOrder: null }

/** An integration whose attempts have failed for this long is failing, even if it has not given up. */
export const failingAfterMs = 5 * 60_000

export function isFailing({ failure }: DeliveryRecord, nowMs: number): boolean {
  return failure !== null && (failure.hasGivenUp || nowMs - failure.sinceMs >= failingAfterMs)
}

/** Makes orders comparable: an event that has not happened is before all others. */
const orEarliest = (order: number | null | undefined): number => order ?? -Infinity

function nextOrder({ failure, clearedOrder }: DeliveryRecord, nowMs: number): number {
  const latestOrder = Math.max(orEarliest(failure?.order), orEarliest(clearedOrder))
  return Math.max(nowMs, latestOrder + 1)
}

export function afterSuccess(record: DeliveryRecord, success: SharedSuccess): DeliveryRecord {
  const order = nextOrder(record, success.atMs)
  return { success: { ...record.success, ...success, order }, failure: null, clearedOrder: order }
}

/** The record after the integration's settings have changed, it was removed, or its failure was dismissed. */
export function afterChange(record: DeliveryRecord, nowMs: number): DeliveryRecord {
  return { ...record, failure: null, clearedOrder: nextOrder(record, nowMs) }
}

export function afterFailure(
  record: DeliveryRecord,
  attempt: Omit<Failure, 'sinceMs'> & Readonly<{ digest: number | null }>,
): DeliveryRecord {
  const order = nextOrder(record, attempt.atMs)
  const before = record.failure
  const failure = {
    ...attempt,
    order,
    firstOrder: before?.firstOrder ?? order,
    sinceMs: Math.min(before?.sinceMs ?? Infinity, attempt.atMs),
    hasGivenUp: attempt.hasGivenUp || before?.hasGivenUp === true,
  }
  return { ...record, failure }
}

/** Takes the later success, and joins the failures that neither record has ended. */
export function merged(a: DeliveryRecord, b: DeliveryRecord): DeliveryRecord {
  const success = orEarliest(b.success?.order) > orEarliest(a.success?.order) ? b.success : a.success
  const clearedOrder = orEarliest(b.clearedOrder) > orEarliest(a.clearedOrder) ? b.clearedOrder : a.clearedOrder

  const failures = [a.failure, b.failure]
    .filter((failure) => failure !== null)
    .filter(({ firstOrder }) => firstOrder > orEarliest(clearedOrder))
  const [earlier, later] = failures.toSorted((x, y) => x.order - y.order)
  if (earlier === undefined || later === undefined) return { success, failure: earlier ?? null, clearedOrder }

  const failure = {
    ...later,
    firstOrder: Math.min(earlier.firstOrder, later.firstOrder),
    sinceMs: Math.min(earlier.sinceMs, later.sinceMs),
    hasGivenUp: earlier.hasGivenUp || later.hasGivenUp,
  }
  return { success, failure, clearedOrder }
}
