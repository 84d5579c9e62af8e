// `template render`, and the templates of a configuration for other commands.
import { decodeText } from '../../core/base/text-file.ts'
import { PromhiveError, messageOf } from '../../core/base/errors.ts'
import type { NotifiedAlert } from '../../alerting/alertmanager/notification.ts'
import { openTemplates } from '../../alerting/alertmanager/templates/templates.ts'
import type { OpenedTemplates } from '../../alerting/alertmanager/templates/templates.ts'
import { templateData } from '../../alerting/alertmanager/templates/data.ts'
import type { TemplateInput } from '../../alerting/alertmanager/templates/data.ts'
import { labelsFromObject } from '../../core/model/labels.ts'
import { momentOf } from '../../core/model/moment.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { CheckIo } from '../tool/check/io.ts'
import type { Session } from './session.ts'
import { readTemplateData } from './template-data.ts'

/** The templates in the matching files, together with the default ones. */
export function loadTemplates(globs: readonly string[], io: CheckIo, clock: Clock): OpenedTemplates {
  const files = []
  for (const path of globs.flatMap((glob) => io.glob(glob))) {
    try {
      files.push({ path, text: decodeText(io.readFile(path)) })
    } catch (thrown) {
      return { kind: 'failed', path, message: messageOf(thrown) }
    }
  }
  return openTemplates(files, clock)
}

/** `glob` selects files with definitions, and `text` is the template. `data` is a JSON file, or '' for an example. */
export type Rendering = Readonly<{ glob: readonly string[]; text: string; type: 'text' | 'html'; data: string }>

export function renderTemplate({ glob, text, type, data }: Rendering, session: Session, clock: Clock): void {
  const opened = loadTemplates(glob, session.io, clock)
  if (opened.kind === 'failed') throw new PromhiveError('CONFIG_INVALID', `${opened.path}: ${opened.message}`)
  // The value of `.` in the template
  const dot =
    data === ''
      ? templateData(sampleNotification(clock.nowMs()))
      : readTemplateData(decodeText(session.io.readFile(data)), data)
  const result = type === 'html' ? opened.templates.html(text, dot) : opened.templates.text(text, dot)
  if (result.kind === 'failed') throw new PromhiveError('BAD_REQUEST', result.message)
  session.io.write(result.text)
}

type SampleAlert = Readonly<{ status: NotifiedAlert['status']; host: string; severity: string; ageMinutes: number }>

/** An example for testing templates, with a firing and a resolved alert. */
export function sampleNotification(nowMs: number): TemplateInput {
  const alert = ({ status, host, severity, ageMinutes }: SampleAlert) => ({
    status,
    labels: labelsFromObject({ alertname: 'HostDown', job: 'node', instance: `${host}:9100`, severity }),
    annotations: labelsFromObject({ runbook_url: 'https://example.com/runbook', summary: `${host} does not answer` }),
    fingerprint: status === 'firing' ? '0000000000000001' : '0000000000000002',
    generatorUrl: 'https://prometheus.example.com/graph',
    startsAt: momentOf(nowMs - ageMinutes * 60_000),
    endsAt: momentOf(nowMs),
  })
  return {
    receiver: 'receiver',
    groupLabels: ['alertname', 'HostDown'],
    routeLabels: [],
    alerts: [
      alert({ status: 'firing', host: 'a.example.com', severity: 'critical', ageMinutes: 5 }),
      alert({ status: 'resolved', host: 'b.example.com', severity: 'warning', ageMinutes: 10 }),
    ],
    reason: 'first notification',
    externalUrl: 'https://example.com',
  }
}
