// The data of a notification for templates and webhooks. Source: alertmanager template.Data.
// `ListValue`, `MapValue` and `StructValue` model Go's values for the template engine. Strings such as `template.KV`
// are the names of their Go types, and `Methods` are what templates can call on them.
import { fixedZone } from '../../../core/base/time-zone.ts'
import { labelPairs, labelValue, labelsToObject } from '../../../core/model/labels.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { printMoment, zeroMoment } from '../../../core/model/moment.ts'
import type { Moment } from '../../../core/model/moment.ts'
import { ListValue, MapValue, OmittedValue, StructValue, TimeValue } from '../../template/value.ts'
import type { Methods } from '../../template/value.ts'
import type { Notification, NotifiedAlert } from '../notification.ts'

/** The part of a notification that templates use. */
export type TemplateInput = Pick<
  Notification,
  'receiver' | 'groupLabels' | 'routeLabels' | 'alerts' | 'reason' | 'externalUrl'
>

const noParams: readonly string[] = []

const strings = (items: readonly string[]): ListValue => new ListValue(items, 'template.Strings', stringsMethods)
const stringsMethods: Methods<ListValue> = {
  Join: { params: ['string'], call: (list, [by]) => list.items.join(by as string) },
}

/** The names or the values of a list of pairs. */
const column = (pairs: ListValue, name: string): ListValue =>
  strings(pairs.items.map((pair) => (pair as StructValue).fields.get(name) as string))
const pairsMethods: Methods<ListValue> = {
  Names: { params: noParams, call: (pairs) => column(pairs, 'Name') },
  Values: { params: noParams, call: (pairs) => column(pairs, 'Value') },
  String: {
    params: noParams,
    call: (pairs) => pairs.items.map((pair) => [...(pair as StructValue).fields.values()].join('=')).join(', '),
  },
}

/** `alertname` first, the others by name: the entries of a map are in order already. */
function sortedPairs(map: MapValue): ListValue {
  const entries = [...(map.entries as ReadonlyMap<string, string>)]
  const first = entries.findIndex(([name]) => name === 'alertname')
  if (first > 0) entries.unshift(entries.splice(first, 1)[0]!)
  const pairs = entries.map(
    ([Name, Value]) => new StructValue(new Map(Object.entries({ Name, Value })), 'template.Pair'),
  )
  return new ListValue(pairs, 'template.Pairs', pairsMethods)
}

const keyValueMethods: Methods<MapValue> = {
  SortedPairs: { params: noParams, call: sortedPairs },
  Names: { params: noParams, call: (map) => column(sortedPairs(map), 'Name') },
  Values: { params: noParams, call: (map) => column(sortedPairs(map), 'Value') },
  String: { params: noParams, call: (map) => pairsMethods['String']!.call(sortedPairs(map), []) },
  Remove: {
    params: ['[]string'],
    call(map, [names]) {
      const removed = new Set(names instanceof ListValue ? names.items : [])
      return keyValues([...map.entries].filter(([name]) => !removed.has(name)) as [string, string][])
    },
  },
}

function keyValues(pairs: Iterable<readonly [string, string]>): MapValue {
  // A missing key gives ''
  return new MapValue(new Map(pairs), 'template.KV', '', keyValueMethods)
}

const ofStatus = (alerts: ListValue, status: string): ListValue =>
  new ListValue(
    alerts.items.filter((alert) => (alert as StructValue).fields.get('Status') === status),
    '[]template.Alert',
  )
const alertsMethods: Methods<ListValue> = {
  Firing: { params: noParams, call: (alerts) => ofStatus(alerts, 'firing') },
  Resolved: { params: noParams, call: (alerts) => ofStatus(alerts, 'resolved') },
}

/** The keys that the fields have in the output of `toJson`. */
const alertJson = {
  Status: 'status',
  Labels: 'labels',
  Annotations: 'annotations',
  StartsAt: 'startsAt',
  EndsAt: 'endsAt',
  GeneratorURL: 'generatorURL',
  Fingerprint: 'fingerprint',
}
const dataJson = {
  Receiver: 'receiver',
  Status: 'status',
  Alerts: 'alerts',
  NotificationReason: 'notification_reason',
  GroupLabels: 'groupLabels',
  CommonLabels: 'commonLabels',
  CommonAnnotations: 'commonAnnotations',
  RouteLabels: 'routeLabels',
  ExternalURL: 'externalURL',
}

const timeOf = (moment: Moment): TimeValue =>
  new TimeValue(BigInt(moment.ms) * 1_000_000n + BigInt(moment.nanos), fixedZone(moment.offsetMinutes))

function alertData(alert: NotifiedAlert, endsAt: Moment): StructValue {
  const fields = new Map<string, unknown>([
    ['Status', alert.status],
    ['Labels', keyValues(labelPairs(alert.labels))],
    ['Annotations', keyValues(labelPairs(alert.annotations))],
    ['StartsAt', timeOf(alert.startsAt)],
    ['EndsAt', timeOf(endsAt)],
    ['GeneratorURL', alert.generatorUrl],
    ['Fingerprint', alert.fingerprint],
  ])
  return new StructValue(fields, 'template.Alert', { jsonNames: alertJson })
}

/** Firing as long as at least one alert fires. */
export function statusOf(alerts: readonly NotifiedAlert[]): 'firing' | 'resolved' {
  return alerts.some(({ status }) => status === 'firing') ? 'firing' : 'resolved'
}

/** Labels that all of the sets have. */
export function commonLabels(sets: readonly Labels[]): Labels {
  let common = sets[0] ?? []
  for (let i = 1; i < sets.length && common.length > 0; i++) {
    const set = sets[i]!
    const isCommon = (at: number): boolean => labelValue(set, common[at]!) === common[at + 1]
    // usually all common labels stay, and nothing is copied
    let kept = 0
    while (kept < common.length && isCommon(kept)) kept += 2
    // Names and values alternate, so both are tested by the index of the name
    if (kept < common.length) common = common.filter((_, at) => isCommon(at - (at % 2)))
  }
  return common
}

/** Values that a file of template data sets explicitly, instead of the calculated ones; null if it lacks them. */
export type WrittenFields = Readonly<{
  status: string | null
  commonLabels: Labels | null
  commonAnnotations: Labels | null
}>

/**
 * The data (dot) for all templates of this notification.
 * @param written is given if the notification was read from a file, whose receiver and end times are already in their
 * final form.
 */
export function templateData(input: TemplateInput, written?: WrittenFields): StructValue {
  const { alerts } = input
  const fields = new Map<string, unknown>([
    ['Receiver', written === undefined ? escapedReceiver(input.receiver) : input.receiver],
    ['Status', written?.status ?? statusOf(alerts)],
    [
      'Alerts',
      new ListValue(
        alerts.map((alert) => alertData(alert, written === undefined ? shownEnd(alert) : alert.endsAt)),
        'template.Alerts',
        alertsMethods,
      ),
    ],
    ['NotificationReason', input.reason],
    ['GroupLabels', keyValues(labelPairs(input.groupLabels))],
    ['CommonLabels', keyValues(labelPairs(written?.commonLabels ?? commonLabels(alerts.map(({ labels }) => labels))))],
    [
      'CommonAnnotations',
      keyValues(labelPairs(written?.commonAnnotations ?? commonLabels(alerts.map(({ annotations }) => annotations)))),
    ],
    ['RouteLabels', keyValues(labelPairs(input.routeLabels))],
    ['ExternalURL', input.externalUrl],
  ])
  return new StructValue(fields, 'template.Data', { pointer: true, jsonNames: dataJson })
}

/**
 * A copy of `templateData` in which templates list only `count` alerts, firing ones first.
 * Counts and common labels remain those of all alerts.
 */
export function listingOnly(data: StructValue, count: number): StructValue {
  const all = data.fields.get('Alerts') as ListValue
  const listed = new Set([...ofStatus(all, 'firing').items, ...ofStatus(all, 'resolved').items].slice(0, count))
  // `range` skips an `OmittedValue`, but `len` counts it
  const alerts = (all.items as readonly StructValue[]).map((one) =>
    listed.has(one) ? one : new OmittedValue(one.fields, one.goType, one),
  )
  return new StructValue(
    new Map(data.fields).set('Alerts', new ListValue(alerts, all.goType, all.methods)),
    data.goType,
    data,
  )
}

/** The same data as a plain object for webhooks, which need no template values. */
export function plainData(input: TemplateInput, listedMax = Infinity): Record<string, unknown> {
  const { alerts } = input
  return {
    receiver: escapedReceiver(input.receiver),
    status: statusOf(alerts),
    alerts: alerts.slice(0, listedMax).map((alert) => ({
      status: alert.status,
      labels: labelsToObject(alert.labels),
      annotations: labelsToObject(alert.annotations),
      startsAt: printMoment(alert.startsAt),
      endsAt: printMoment(shownEnd(alert)),
      generatorURL: alert.generatorUrl,
      fingerprint: alert.fingerprint,
    })),
    notification_reason: input.reason,
    groupLabels: labelsToObject(input.groupLabels),
    commonLabels: labelsToObject(commonLabels(alerts.map(({ labels }) => labels))),
    commonAnnotations: labelsToObject(commonLabels(alerts.map(({ annotations }) => annotations))),
    routeLabels: labelsToObject(input.routeLabels),
    externalURL: input.externalUrl,
  }
}

/** Escapes a receiver's name for a regular expression, because links to the alerts page use it as a filter. */
export function escapedReceiver(name: string): string {
  return name.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&')
}

/** The end that is shown. A firing alert has none, because its end is only the time when it would time out. */
function shownEnd({ status, endsAt }: NotifiedAlert): Moment {
  return status === 'resolved' ? endsAt : zeroMoment
}
