// Finds clients of remote write that send neither `up` nor `target_info`, such as Telegraf, and have stopped. No series
// stands for such a client, so its requests are the evidence. It is listed as a `silent-sender` (records.ts).
//
// A client is expected once it has written without a break for `expectAfterMs`. Its record is then rewritten twice in
// each lookback, so that the record's version tells all nodes of a hive about when it has last written.
import type { Report, SubjectRecord } from '../../../protocols/bus/blind-spot-records.ts'
import type { WriteClient } from '../../../protocols/remote/write-client.ts'
import { printUtcMinutes } from '../../core/base/time/text.ts'
import { labelsFromObject, labelValue, quote, valuesKey, type Labels } from '../../core/model/labels.ts'
import type { BlindSpotRecords, Subject } from './records.ts'
import type { Round } from './round.ts'

type Times = Pick<Round, 'lookbackMs' | 'expectAfterMs'>

/** What this process knows about a client. `sinceMs` is its first request after its last break. */
type Activity = { readonly subject: Subject; sinceMs: number; lastMs: number; hasSenders: boolean }

const kind = 'silent-sender'
const clientsMax = 100_000
const labelCharsMax = 100
/** A record is up to half a lookback older than the last request, and a successor gets the time to turn up. */
const silentLookbacks = 2

/** Other records of this kind stand for series, which have `instance` or `job` (sender-series.ts). */
export const isClient = ({ labels }: Subject): boolean =>
  labelValue(labels, 'instance') === '' && labelValue(labels, 'job') === ''

const withoutAddress = ({ labels }: Subject): string => valuesKey(labels, ['client', 'login'])

export class SilentClients {
  readonly #records: BlindSpotRecords
  readonly #times: Times
  /** By source. */
  readonly #activities = new Map<string, Activity>()

  constructor(records: BlindSpotRecords, times: Times) {
    this.#records = records
    this.#times = times
  }

  /** @param hasSenders whether the request had `up` or `target_info`, by which silent-senders.ts watches its client. */
  note(client: WriteClient, hasSenders: boolean, isAccepted: boolean, nowMs: number): void {
    const { lookbackMs, expectAfterMs } = this.#times
    const activity = this.#activities.get(client.sourceId) ?? this.#add(client, nowMs)
    if (Math.abs(nowMs - activity.lastMs) > lookbackMs) activity.sinceMs = nowMs
    activity.lastMs = nowMs
    activity.hasSenders ||= hasSenders

    const { subject } = activity
    if (activity.hasSenders) return this.#records.end(subject)

    const record = this.#records.get(subject)
    const isDue =
      record?.state === 'expected'
        ? Math.abs(nowMs - record.version) >= lookbackMs / 2
        : isAccepted && (record?.state === 'open' || nowMs - activity.sinceMs >= expectAfterMs)
    if (isDue) this.#records.set(subject, { state: 'expected' })
  }

  /** Runs on every node of a hive, because only the node that a successor reaches knows of it. */
  check({ nowMs, lookbackMs, isSteady }: Round): void {
    const records = this.#records
    const missing = records
      .subjects(kind)
      .filter((record) => record.state === 'expected' && nowMs - record.version > lookbackMs && isClient(record))
    if (missing.length === 0) return

    const isNewcomer = ({ subject, lastMs, hasSenders }: Activity): boolean =>
      !hasSenders && nowMs - lastMs <= lookbackMs && records.get(subject)?.state !== 'expected'
    const newcomers = Map.groupBy(this.#activities.values().filter(isNewcomer), ({ subject }) =>
      withoutAddress(subject),
    )

    for (const record of missing) {
      const silentMs = silentLookbacks * lookbackMs
      const hasMoved = newcomers
        .get(withoutAddress(record))
        ?.some(({ sinceMs }) => sinceMs >= record.version - silentMs)
      if (hasMoved) records.note(record, movedNote(record), nowMs)
      // All nodes choose the same start, which is a label of the alert
      else if (isSteady && nowMs - record.version >= silentMs)
        records.open(record, reportOf(record), record.version + silentMs)
    }
  }

  #add({ sourceId, address, product, login }: WriteClient, nowMs: number): Activity {
    if (this.#activities.size >= clientsMax) this.#activities.delete(this.#activities.keys().next().value!)
    const labels = labelsFromObject({
      address: address.slice(0, labelCharsMax),
      client: product.slice(0, labelCharsMax) || 'unknown',
      ...(login !== '' && { login }),
    })
    const activity: Activity = {
      subject: { id: sourceId, kind, labels },
      sinceMs: nowMs,
      lastMs: nowMs,
      hasSenders: false,
    }
    this.#activities.set(sourceId, activity)
    return activity
  }
}

function nameOf(labels: Labels): string {
  const login = labelValue(labels, 'login')
  const client = `the client ${quote(labelValue(labels, 'client'))} at ${labelValue(labels, 'address')}`
  return login === '' ? client : `${client} with the login ${quote(login)}`
}

function reportOf({ labels, version }: SubjectRecord): Report {
  const subject = nameOf(labels)
  return {
    subject,
    message: `No request of ${subject} has arrived since about ${printUtcMinutes(version)}, so alerts on its samples cannot fire. Check it, or dismiss this entry if it is gone on purpose.`,
  }
}

function movedNote({ labels }: Subject): string {
  return `Requests of ${nameOf(labels)} have stopped, but the same kind of client has begun at another address, so nobody is notified.`
}
