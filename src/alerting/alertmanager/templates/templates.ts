// Notification templates: the default ones, those of the user's files, which replace them,
// and the texts of the configuration that call them.
import { utc } from '../../../core/base/time-zone.ts'
import type { TimeZone } from '../../../core/base/time-zone.ts'
import { labelsFrom } from '../../../core/model/labels.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { defaultExpandLimits, expandNow, parseTemplate } from '../../template/expand.ts'
import type { Expansion, ParsedTemplate, Template } from '../../template/expand.ts'
import { escapeTemplate } from '../../template/html-template.ts'
import { FunctionError, MapValue, StructValue } from '../../template/value.ts'
import { templateData } from './data.ts'
import type { TemplateInput } from './data.ts'
import { defaultTemplates } from './default-templates.ts'
import { notificationFunctions } from './functions.ts'
import type { DefaultEscapes, NotificationEnv } from './functions.ts'
import { templateZoneWarnings } from './zone-warnings.ts'

/** A file of `templates:`; later ones replace what earlier ones define. */
export type TemplateFile = Readonly<{ path: string; text: string }>

export interface Templates {
  /** A text of the configuration, executed for one notification; '' gives ''. `data` comes from templateData. */
  text(template: string, data: unknown, escapes?: DefaultEscapes): Expansion
  /** Like `text`, but escaped for an HTML page. */
  html(template: string, data: unknown): Expansion
  /**
   * Labels of a route, which may be templates and call each other. Labels whose templates fail are left out and named
   * in `problems`.
   */
  routeLabels(
    configured: Labels,
    input: Omit<TemplateInput, 'routeLabels' | 'reason'>,
  ): Readonly<{ labels: Labels; problems: readonly string[] }>
}

export type OpenedTemplates = Readonly<
  { kind: 'ok'; templates: Templates; warnings: readonly string[] } | { kind: 'failed'; path: string; message: string }
>

/** The texts of a notification are short, and a runaway template must not delay other notifications. */
const expandLimits = { ...defaultExpandLimits, outputMax: 4 << 20, timeoutMs: 5_000 }

/**
 * The size of the cache of parsed templates. It needs a bound because URLs from files are templates, and can change.
 */
const cacheSizeMax = 2_000

/** The template name of a text from the configuration. */
const unnamed = ''

type Parsed = ParsedTemplate<NotificationEnv>

/** @param localZone time zone of `now`. */
export function openTemplates(
  files: readonly TemplateFile[],
  clock: Clock,
  localZone: TimeZone = utc,
): OpenedTemplates {
  let defined: Template<NotificationEnv> | null = null
  for (const { path, text } of [{ path: 'default.tmpl', text: defaultTemplates }, ...files]) {
    const fileName = path.slice(path.lastIndexOf('/') + 1)
    const parsed: Parsed = parseTemplate(fileName, text, notificationFunctions, defined)
    if (parsed.kind === 'failed') return { kind: 'failed', path, message: parsed.message }
    defined = parsed.template
  }

  // The texts of the configuration can call all that the default templates and the files have defined
  const baseTemplate = defined
  const parse = (text: string): Parsed => parseTemplate(unnamed, text, notificationFunctions, baseTemplate)
  const parseText = withCache(parse)
  const parseHtml = withCache((text): Parsed => {
    const parsed = parse(text)
    if (parsed.kind === 'failed') return parsed
    const escaped = escapeTemplate(parsed.template, { byName: false })
    if (escaped.kind === 'ok') return escaped
    return {
      kind: 'failed',
      problems: [{ message: escaped.message, offset: 0, line: 1, column: 1 }],
      message: escaped.message,
    }
  })

  const run = (
    parsed: Parsed,
    data: unknown,
    routeLabel: NotificationEnv['routeLabel'],
    escapes: DefaultEscapes | null = null,
  ): Expansion => {
    if (parsed.kind === 'failed') return { kind: 'failed', message: parsed.message, isInvalid: true }
    const env: NotificationEnv = { nowMs: clock.nowMs(), localZone, routeLabel, escapes }
    // never null, because no function of these templates is asynchronous
    return expandNow(parsed.template, { env, data, monotonicMs: () => clock.monotonicMs(), limits: expandLimits })!
  }

  const templates: Templates = {
    text: (template, data, escapes) =>
      template === '' ? { kind: 'ok', text: '' } : run(parseText(template), data, routeLabelReader(data), escapes),
    html: (template, data) =>
      template === '' ? { kind: 'ok', text: '' } : run(parseHtml(template), data, routeLabelReader(data)),
    routeLabels(configured, input) {
      const data = templateData({ ...input, routeLabels: configured, reason: 'unknown' })
      return renderRouteLabels(configured, (text, routeLabel) => run(parseText(text), data, routeLabel))
    },
  }
  return { kind: 'ok', templates, warnings: files.flatMap(templateZoneWarnings) }
}

/** Reads the route labels in a notification's data, whose templates have already been executed. */
function routeLabelReader(data: unknown): NotificationEnv['routeLabel'] {
  return (name) => {
    const labels = data instanceof StructValue ? data.fields.get('RouteLabels') : null
    if (!(labels instanceof MapValue)) return ''
    return (labels.entries.get(name) as string | undefined) ?? ''
  }
}

function withCache(parse: (text: string) => Parsed): (text: string) => Parsed {
  const cache = new Map<string, Parsed>()
  return (text) => {
    const cached = cache.get(text)
    if (cached !== undefined) return cached
    if (cache.size >= cacheSizeMax) cache.clear()
    const parsed = parse(text)
    cache.set(text, parsed)
    return parsed
  }
}

/**
 * Executes each label's template once. A template reads another label through `routeLabel`, which executes it first.
 */
function renderRouteLabels(
  configured: Labels,
  run: (text: string, routeLabel: NotificationEnv['routeLabel']) => Expansion,
): { labels: Labels; problems: string[] } {
  const texts = new Map<string, string>()
  for (let i = 0; i < configured.length; i += 2) texts.set(configured[i]!, configured[i + 1]!)
  const expansions = new Map<string, Expansion>()
  // The labels whose templates are being executed, to detect a cycle
  const executingNames: string[] = []

  const render = (name: string): Expansion => {
    const cached = expansions.get(name)
    if (cached !== undefined) return cached
    const text = texts.get(name) ?? ''
    executingNames.push(name)
    const result: Expansion = text.includes('{{') ? run(text, readLabel) : { kind: 'ok', text }
    executingNames.pop()
    expansions.set(name, result)
    return result
  }
  const readLabel = (name: string): string => {
    if (executingNames.includes(name))
      throw new FunctionError(`route label cycle detected: ${[...executingNames, name].join(' -> ')}`)
    const result = render(name)
    if (result.kind === 'failed') throw new FunctionError(result.message)
    return result.text
  }

  const pairs: [string, string][] = []
  const problems: string[] = []
  for (const name of texts.keys()) {
    const result = render(name)
    if (result.kind === 'ok') pairs.push([name, result.text])
    else problems.push(`${name}: ${result.message}`)
  }
  return { labels: labelsFrom(pairs), problems }
}
