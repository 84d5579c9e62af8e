// Reads the file of `template render --template.data`: the body of a webhook request, which may be incomplete.
import type { Notification, NotifiedAlert } from '../../alerting/alertmanager/notification.ts'
import { templateData } from '../../alerting/alertmanager/templates/data.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { labelsFromObject, type Labels } from '../../core/model/labels.ts'
import { parseMoment, zeroMoment, type Moment } from '../../core/model/moment.ts'
import type { StructValue } from '../../alerting/template/value.ts'

/**
 * Uses all fields as they are written. The status and the common labels and annotations are calculated if they are
 * missing.
 * @throws PromhiveError BAD_REQUEST
 */
export function readTemplateData(text: string, path: string): StructValue {
  try {
    const data = new Fields(JSON.parse(text), 'the data')
    const notification = {
      receiver: data.text('receiver') ?? '',
      groupLabels: data.labels('groupLabels') ?? [],
      routeLabels: data.labels('routeLabels') ?? [],
      alerts: data.list('alerts').map((alert, i) => readAlert(new Fields(alert, `alerts[${i}]`))),
      reason: (data.text('notification_reason') ?? 'unknown') as Notification['reason'],
      externalUrl: data.text('externalURL') ?? '',
    }
    return templateData(notification, {
      status: data.text('status'),
      commonLabels: data.labels('commonLabels'),
      commonAnnotations: data.labels('commonAnnotations'),
    })
  } catch (thrown) {
    throw new PromhiveError('BAD_REQUEST', `cannot read ${path}: ${messageOf(thrown)}`, { path }, thrown)
  }
}

function readAlert(alert: Fields): NotifiedAlert {
  return {
    status: alert.text('status') === 'resolved' ? 'resolved' : 'firing',
    labels: alert.labels('labels') ?? [],
    annotations: alert.labels('annotations') ?? [],
    fingerprint: alert.text('fingerprint') ?? '',
    generatorUrl: alert.text('generatorURL') ?? '',
    startsAt: alert.time('startsAt'),
    endsAt: alert.time('endsAt'),
  }
}

/**
 * The fields of a JSON object. As in Go, their names are not case-sensitive, and null is the same as a missing field.
 */
class Fields {
  readonly #values: ReadonlyMap<string, unknown>

  constructor(value: unknown, nameInErrors: string) {
    this.#values = new Map(entriesOf(value, nameInErrors).map(([name, field]) => [name.toLowerCase(), field]))
  }

  text(name: string): string | null {
    const value = this.#get(name)
    if (value === null || typeof value === 'string') return value
    throw new Error(`${name} must be a string`)
  }

  time(name: string): Moment {
    const text = this.text(name) ?? ''
    const moment = text === '' ? zeroMoment : parseMoment(text)
    if (moment === null)
      throw new Error(`${name} must be a time such as 2006-01-02T15:04:05Z, not ${JSON.stringify(text)}`)
    return moment
  }

  list(name: string): readonly unknown[] {
    const value = this.#get(name) ?? []
    if (!Array.isArray(value)) throw new Error(`${name} must be a list`)
    return value
  }

  labels(name: string): Labels | null {
    const value = this.#get(name)
    if (value === null) return null
    const pairs = entriesOf(value, name).map(([label, text]): [string, string] => {
      if (typeof text === 'object' && text !== null) throw new Error(`${name}.${label} must be a string`)
      return [label, String((text as string | number | boolean | null) ?? '')]
    })
    return labelsFromObject(Object.fromEntries(pairs))
  }

  #get(name: string): unknown {
    return this.#values.get(name.toLowerCase()) ?? null
  }
}

function entriesOf(value: unknown, nameInErrors: string): [string, unknown][] {
  if (typeof value !== 'object' || Array.isArray(value)) throw new Error(`${nameInErrors} must be an object`)
  return Object.entries(value ?? {})
}
