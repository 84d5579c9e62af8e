// Reads the JSON bodies of Grafana's requests for annotations. Like Grafana, it ignores unknown members and the
// case of names, and takes null, 0 and '' as absent.
import type { Annotation } from '../../../../../protocols/http/dashboards/annotations.ts'
import { messageOf, PromhiveError } from '../../../../core/base/errors.ts'
import { parsingCosts } from '../../../../core/base/memory/text-cost.ts'
import { count, list, object, text, type Shape } from '../../../../core/base/shape.ts'
import { badRequest } from '../../edge/form.ts'
import type { BodySource } from '../../edge/read-body.ts'
import { documentText } from '../../edge/saved-documents.ts'

export type AnnotationContent = Pick<Annotation, 'time' | 'timeEnd' | 'text' | 'tags' | 'dashboardUID' | 'panelId'>

const bodyBytesMax = 64 << 10
const textCharsMax = 2_000
/** Of all tags together, as in Grafana. */
const tagCharsMax = 500
const uidCharsMax = 200
/** As milliseconds, this is in 1973. So a smaller time is from a script that has sent the seconds of `date +%s`. */
const secondsMax = 1e11
/** As milliseconds, this is in the year 5138. */
const timeMsMax = 1e14

const orElse =
  <T>(shape: Shape<T>, absent: T): Shape<T> =>
  (value, path) =>
    value === undefined || value === null ? absent : shape(value, path)

const grafanaBody = object({
  time: orElse(count, 0),
  timeEnd: orElse(count, 0),
  text: orElse(text, ''),
  tags: orElse<string[] | null>(list(text), null),
  dashboardUID: orElse(text, ''),
  panelId: orElse(count, 0),
})

/** Graphite before 0.10 has sent its tags as one string. */
const graphiteTags: Shape<string[]> = (value, path) =>
  typeof value === 'string' ? value.split(' ') : list(text)(value, path)

const graphiteBody = object({
  when: orElse(count, 0),
  what: orElse(text, ''),
  data: orElse(text, ''),
  tags: orElse(graphiteTags, []),
})

/** Go's decoder ignores the case of names, so clients also send `dashboardUid` or `Text`. */
function withUsualNames(body: unknown): unknown {
  if (typeof body !== 'object' || body === null || Array.isArray(body)) return body
  const usualName = (name: string): string =>
    ['timeEnd', 'dashboardUID', 'panelId'].find((usual) => usual.toLowerCase() === name) ?? name
  return Object.fromEntries(Object.entries(body).map(([name, value]) => [usualName(name.toLowerCase()), value]))
}

async function readJson<T>(request: BodySource, shape: Shape<T>): Promise<T> {
  const body = await documentText(request, bodyBytesMax, 'annotation', parsingCosts.alerts)
  try {
    return shape(withUsualNames(JSON.parse(body.trimStart())), '')
  } catch (thrown) {
    throw badRequest(`cannot read the annotation as JSON: ${messageOf(thrown)}`)
  }
}

export async function readAnnotation(request: BodySource, nowMs: number): Promise<AnnotationContent> {
  const body = await readJson(request, grafanaBody)
  return checked({ ...body, time: body.time || Math.floor(nowMs), tags: body.tags ?? [] })
}

export async function readGraphiteEvent(request: BodySource, nowMs: number): Promise<AnnotationContent> {
  const { when, what, data, tags } = await readJson(request, graphiteBody)
  if (what === '') throw badRequest('cannot add the annotation: "what" is empty')
  const fullText = data === '' ? what : `${what}\n${data}`
  return checked({ time: when || Math.floor(nowMs), timeEnd: 0, text: fullText, tags, dashboardUID: '', panelId: 0 })
}

/** @param keepsAbsent true for PATCH. A PUT needs a text, and removes the tags that it does not repeat. */
export async function readChange(
  request: BodySource,
  before: AnnotationContent,
  { keepsAbsent }: Readonly<{ keepsAbsent: boolean }>,
): Promise<AnnotationContent> {
  const body = await readJson(request, grafanaBody)
  const wasMoment = before.timeEnd === before.time
  return checked({
    time: body.time || before.time,
    timeEnd: body.timeEnd || (wasMoment ? 0 : before.timeEnd),
    text: body.text || (keepsAbsent ? before.text : ''),
    tags: body.tags ?? (keepsAbsent ? before.tags : []),
    dashboardUID: before.dashboardUID,
    panelId: before.panelId,
  })
}

function checked(content: AnnotationContent): AnnotationContent {
  const tags = [...new Set(content.tags.map((tag) => tag.trim()))].filter((tag) => tag !== '')
  if (content.text.trim() === '') throw badRequest('cannot save the annotation: "text" is empty')
  refuseLonger('text', content.text, textCharsMax)
  refuseLonger('tags', tags.join(), tagCharsMax)
  refuseLonger('dashboardUID', content.dashboardUID, uidCharsMax)

  const startMs = inMilliseconds(content.time)
  const endMs = inMilliseconds(content.timeEnd || content.time)
  return { ...content, tags, time: Math.min(startMs, endMs), timeEnd: Math.max(startMs, endMs) }
}

function inMilliseconds(time: number): number {
  if (time > timeMsMax) throw badRequest(`cannot save the annotation: ${time} is no time in milliseconds since 1970`)
  return time < secondsMax ? time * 1000 : time
}

function refuseLonger(member: string, value: string, charsMax: number): void {
  if (value.length > charsMax)
    throw new PromhiveError(
      'TOO_LARGE',
      `cannot save the annotation: "${member}" has ${value.length} characters, and the limit is ${charsMax}`,
    )
}
