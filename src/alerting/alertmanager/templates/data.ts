// The data of a notification for templates and webhooks. Source: alertmanager template.Data.
// `ListValue`, `MapValue` and `StructValue` model Go's values for the template engine. Strings such as `template.KV`
// are the names of their Go types, and `Methods` are what templates can call on them.
import { fixedZone } from '../../../core/base/time-zone.ts'
import { removalOf } from '../../../core/model/alerts/removal.ts'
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

const stringList = (items: readonly string[]): ListValue => new ListValue(items, 'template.Strings', stringsMethods)
const stringsMethods: Methods<ListValue> = {
  Join: { params: ['string'], call: (list, [separator]) => list.items.join(separator as string) },
}

/** The names or the values of a list of pairs. */
const pairField = (pairs: ListValue, field: 'Name' | 'Value'): ListValue =>
  stringList(pairs.items.map((pair) => (pair as StructValue).fields.get(field) as string))
/** Prints a list of pairs as `a=1, b=2`. */
const printPairs = (pairs: ListValue): string =>
  pairs.items.map((pair) => [...(pair as StructValue).fields.values()].join('=')).join(', ')
const pairsMethods: Methods<ListValue> = {
  Names: { params: noParams, call: (pairs) => pairField(pairs, 'Name') },
  Values: { params: noParams, call: (pairs) => pairField(pairs, 'Value') },
  String: { params: noParams, call: printPairs },
}

/** `alertname` first, the others by name: the entries of a map are in order already. */
function sortedPairs(map: MapValue): ListValue {
  const entries = [...(map.entries as ReadonlyMap<string, string>)]
  const alertnameIndex = entries.findIndex(([name]) => name === 'alertname')
  if (alertnameIndex > 0) {
    const [alertname] = entries.splice(alertnameIndex, 1)
    entries.unshift(alertname!)
  }
  const pairs = entries.map(
    ([Name, Value]) => new StructValue(new Map(Object.entries({ Name, Value })), 'template.Pair'),
  )
  return new ListValue(pairs, 'template.Pairs', pairsMethods)
}

const keyValueMethods: Methods<MapValue> = {
  SortedPairs: { params: noParams, call: sortedPairs },
  Names: { params: noParams, call: (map) => pairField(sortedPairs(map), 'Name') },
  Values: { params: noParams, call: (map) => pairField(sortedPairs(map), 'Value') },
  String: { params: noParams, call: (map) => printPairs(sortedPairs(map)) },
  Remove: {
    params: ['[]string'],
    call(map, [names]) {
      const removed = new Set(names instanceof ListValue ? names.items : [])
      return keyValues([...map.entries].filter(([name]) => !removed.has(name)) as [string, string][])
    },
  },
}

function keyValues(pairs: Iterable<readonly [string, string]>, methods = keyValueMethods): MapValue {
  const valueOfMissingKey = ''
  return new MapValue(new Map(pairs), 'template.KV', valueOfMissingKey, methods)
}

const labelMap = (labels: Labels): MapValue => keyValues(labelPairs(labels))

/**
 * `.Annotations.DataEnded` is a method, so that it is in no list of annotations and in no webhook. Alertmanager takes
 * it for a missing annotation, so a template that uses it works there too.
 */
function annotationMap({ annotations, hasDataEnded }: NotifiedAlert): MapValue {
  // Templates that do not know of removals then say that the data has ended, and not that the problem is resolved
  const isRemoved = removalOf(annotations) !== null
  if (hasDataEnded === undefined && !isRemoved) return labelMap(annotations)
  const DataEnded = { params: noParams, call: () => (isRemoved || hasDataEnded!() ? 'true' : '') }
  return keyValues(labelPairs(annotations), { ...keyValueMethods, DataEnded })
}

const alertsWithStatus = (alerts: ListValue, status: string): ListValue =>
  new ListValue(
    alerts.items.filter((alert) => (alert as StructValue).fields.get('Status') === status),
    '[]template.Alert',
  )
const alertsMethods: Methods<ListValue> = {
  Firing: { params: noParams, call: (alerts) => alertsWithStatus(alerts, 'firing') },
  Resolved: { params: noParams, call: (alerts) => alertsWithStatus(alerts, 'resolved') },
}

const alertList = (items: readonly unknown[]): ListValue => new ListValue(items, 'template.Alerts', alertsMethods)

/**
 * Adds `.CommonAnnotations.AlertsToAnnounce`: the alerts without the resolutions that the destination has got already.
 * It is a method for the same reasons as `DataEnded`.
 */
function withAlertsToAnnounce({ entries }: MapValue, alerts: ListValue): MapValue {
  const AlertsToAnnounce = { params: noParams, call: () => alerts }
  return keyValues(entries as ReadonlyMap<string, string>, { ...keyValueMethods, AlertsToAnnounce })
}

/** The keys that the fields have in the output of `toJson`. */
const alertJsonNames = {
  Status: 'status',
  Labels: 'labels',
  Annotations: 'annotations',
  StartsAt: 'startsAt',
  EndsAt: 'endsAt',
  GeneratorURL: 'generatorURL',
  Fingerprint: 'fingerprint',
}
const dataJsonNames = {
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

const toTimeValue = (moment: Moment): TimeValue =>
  new TimeValue(BigInt(moment.ms) * 1_000_000n + BigInt(moment.nanos), fixedZone(moment.offsetMinutes))

function alertData(alert: NotifiedAlert, endsAt: Moment): StructValue {
  const fields = new Map<string, unknown>([
    ['Status', alert.status],
    ['Labels', labelMap(alert.labels)],
    ['Annotations', annotationMap(alert)],
    ['StartsAt', toTimeValue(alert.startsAt)],
    ['EndsAt', toTimeValue(endsAt)],
    ['GeneratorURL', alert.generatorUrl],
    ['Fingerprint', alert.fingerprint],
  ])
  return new StructValue(fields, 'template.Alert', { jsonNames: alertJsonNames })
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
    const isCommon = (index: number): boolean => labelValue(set, common[index]!) === common[index + 1]
    // Usually all common labels stay, and nothing is copied
    let commonPrefixLength = 0
    while (commonPrefixLength < common.length && isCommon(commonPrefixLength)) commonPrefixLength += 2
    // Names and values alternate, so both are tested by the index of the name
    if (commonPrefixLength < common.length) common = common.filter((_, index) => isCommon(index - (index % 2)))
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
 * @param fromFile is given if the notification was read from a file, whose receiver and end times are already in their
 * final form.
 */
export function templateData(input: TemplateInput, fromFile?: WrittenFields): StructValue {
  const { alerts } = input
  const isFromFile = fromFile !== undefined
  const alertValues = alerts.map((alert) => alertData(alert, isFromFile ? alert.endsAt : shownEnd(alert)))
  const sharedLabels = fromFile?.commonLabels ?? commonLabels(alerts.map(({ labels }) => labels))
  const sharedAnnotations = fromFile?.commonAnnotations ?? commonLabels(alerts.map(({ annotations }) => annotations))
  const annotations = labelMap(sharedAnnotations)
  const toAnnounce = alertValues.filter((_, index) => alerts[index]!.isRepeatedResolution !== true)
  const hasRepeats = toAnnounce.length < alerts.length

  const fields = new Map<string, unknown>([
    ['Receiver', isFromFile ? input.receiver : escapedReceiver(input.receiver)],
    ['Status', fromFile?.status ?? statusOf(alerts)],
    ['Alerts', alertList(alertValues)],
    ['NotificationReason', input.reason],
    ['GroupLabels', labelMap(input.groupLabels)],
    ['CommonLabels', labelMap(sharedLabels)],
    ['CommonAnnotations', hasRepeats ? withAlertsToAnnounce(annotations, alertList(toAnnounce)) : annotations],
    ['RouteLabels', labelMap(input.routeLabels)],
    ['ExternalURL', input.externalUrl],
  ])
  return new StructValue(fields, 'template.Data', { pointer: true, jsonNames: dataJsonNames })
}

/**
 * A copy of `templateData` in which templates list only `count` alerts, firing ones first.
 * Counts and common labels remain those of all alerts.
 */
export function listingOnly(data: StructValue, count: number): StructValue {
  const fields = new Map(data.fields).set('Alerts', withListed(data.fields.get('Alerts') as ListValue, count))
  const annotations = data.fields.get('CommonAnnotations') as MapValue
  const toAnnounce = annotations.methods['AlertsToAnnounce']?.call(annotations, []) as ListValue | undefined
  if (toAnnounce !== undefined)
    fields.set('CommonAnnotations', withAlertsToAnnounce(annotations, withListed(toAnnounce, count)))
  return new StructValue(fields, data.goType, data)
}

function withListed(allAlerts: ListValue, count: number): ListValue {
  const firingFirst = [...alertsWithStatus(allAlerts, 'firing').items, ...alertsWithStatus(allAlerts, 'resolved').items]
  const listed = new Set(firingFirst.slice(0, count))

  // `range` skips an `OmittedValue`, but `len` counts it.
  // The constructor's last argument is the struct whose options, such as `jsonNames`, the copy takes over.
  const alerts = (allAlerts.items as readonly StructValue[]).map((alert) =>
    listed.has(alert) ? alert : new OmittedValue(alert.fields, alert.goType, alert),
  )
  return alertList(alerts)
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
