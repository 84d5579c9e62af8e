// Jira: one issue per group, identified by a label. The issue is created, updated, closed and reopened.
// Source: alertmanager notify/jira.
//
// If Jira refuses an issue's content, the notification is sent again in its "plain form", whose title and text use no
// templates (../plain-form.ts). `Attempt.plain` is that form, and null in the first attempt.
import {
  anything,
  bool,
  duration,
  field,
  list,
  map,
  optional,
  type Report,
  type Schema,
  struct,
  text,
  type ValueOf,
} from '../../../../core/schema/schema.ts'
import { quote } from '../../../../core/model/labels.ts'
import { statusOf } from '../../templates/data.ts'
import { jsonObject } from '../response.ts'
import { groupHash, post, type StatusRules } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { commonFields, templated, webUrl } from '../fields.ts'
import { requireAny, orInherited, type ReceiverGlobals } from '../global.ts'
import type { Attempt, Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { compareCodeUnits, objectWithSortedKeys } from '../key-order.ts'
import { jiraWikiMarkup, noMarkup } from '../markup.ts'
import { expandStructure } from '../payload.ts'
import { addParagraph, codeUnits, cutToFit, type SizeLimit } from '../size-limit.ts'
import type { Texts } from '../texts.ts'

const jiraFieldStruct = struct('jira.plain', { template: field(text()), enable_update: field(optional(bool())) })
type JiraField = ValueOf<typeof jiraFieldStruct>

/** A template, or an object that also determines whether the text of existing issues is updated. */
function jiraField(template: string): {
  schema: Schema<JiraField>
  initial: () => JiraField
  isAlwaysPrinted: boolean
} {
  const initial: JiraField = Object.freeze({ template, enable_update: null })
  return {
    schema: {
      ...jiraFieldStruct,
      read(node, reader, path) {
        if (node.kind === 'scalar') return Object.freeze({ template: node.text, enable_update: null })
        const value = jiraFieldStruct.read(node, reader, path)
        if (value === undefined || reader.hasKey(value, 'template')) return value
        return Object.freeze({ ...value, template })
      },
    },
    initial: () => initial,
    isAlwaysPrinted: false,
  }
}

/** An entry of `jira_configs`. `jira.plain` is Go's name of its type, and unrelated to the plain form. */
const section = struct(
  'jira.plain',
  {
    ...commonFields({ sendsResolvedByDefault: true }),
    api_url: field(webUrl()),
    api_type: field(text(), 'auto'),
    project: field(text()),
    summary: jiraField('{{ template "jira.default.summary" . }}'),
    description: jiraField('{{ template "jira.default.description" . }}'),
    labels: field(list(text())),
    priority: templated('jira.default.priority'),
    issue_type: field(text()),
    reopen_transition: field(text()),
    resolve_transition: field(text()),
    wont_fix_resolution: field(text()),
    reopen_duration: field(duration()),
    fields: field(map(anything({ keepsLargeIntegers: true }), 'map[string]interface {}')),
  },
  {
    check(value, report) {
      if (value.project === '') report(null, 'missing project in jira_config')
      if (value.issue_type === '') report(null, 'missing issue_type in jira_config')
      if (!['auto', 'cloud', 'datacenter'].includes(value.api_type)) {
        report('api_type', 'unknown api_type on jira_config, must be auto, cloud or datacenter')
      }
    },
  },
)
type JiraOptions = ValueOf<typeof section>

export const jira: Integration<JiraOptions> = { section, inherit, open }

function inherit(entry: JiraOptions, global: ReceiverGlobals, report: Report): Partial<JiraOptions> {
  const api_url = orInherited(entry.api_url, global.jira_api_url)
  requireAny(report, [api_url], 'no global Jira Cloud URL set')
  return { api_url }
}

type Issue = Readonly<{
  key: string
  fields?: Readonly<{ status?: Readonly<{ statusCategory?: Readonly<{ key?: string }> }> }>
}>

/** The JQL query for the issues of a group: open ones and, if they may be reopened, recently closed ones. */
function searchQuery(options: JiraOptions, project: string, label: string, isFiring: boolean): string {
  const wontFix = options.wont_fix_resolution
  const reopenMinutes = Math.trunc(options.reopen_duration / 60_000)
  const canReopen = isFiring && options.reopen_transition !== '' && reopenMinutes > 0

  const conditions: string[] = []
  // "not equal" alone would exclude issues without a resolution
  if (wontFix !== '') conditions.push(`(resolution is EMPTY or resolution != ${quote(wontFix)})`)
  if (canReopen) conditions.push(`(resolutiondate is EMPTY OR resolutiondate >= -${reopenMinutes}m)`)
  else conditions.push('statusCategory != Done')
  conditions.push(`project=${quote(project)}`, `labels=${quote(label)}`)
  return `${conditions.join(' and ')} order by status ASC,resolutiondate DESC`
}

/** Version 3 of the API requires a JSON document instead of text. A template may already have written one. */
function toDocument(text: string): unknown {
  try {
    return JSON.parse(text) as unknown
  } catch {
    return { type: 'doc', version: 1, content: [{ type: 'paragraph', content: [{ type: 'text', text }] }] }
  }
}

/** Adds a paragraph to a description, which a template may have written as a document. */
function addToDocument(text: string, note: string): string {
  const document = jsonObject(text)
  if (!Array.isArray(document['content'])) return addParagraph(text, note)
  const paragraph = { type: 'paragraph', content: [{ type: 'text', text: note }] }
  return JSON.stringify({ ...document, content: [...(document['content'] as unknown[]), paragraph] })
}

const textLimit = codeUnits(32_767)
/** The markup of a document counts too. */
const documentLimit: SizeLimit = {
  max: textLimit.max,
  sizeOf: (text) => JSON.stringify(toDocument(text)).length,
  addNote: addToDocument,
}

const summaryLimit = codeUnits(255)
const labelLengthMax = 255
/** How much of a response an error message quotes. */
const quotedLengthMax = 200

/** Jira refuses a summary with a line break. */
const summaryOf = (text: string): string => cutToFit(text.replace(/[\r\n]+/g, ' '), summaryLimit)

/** What identifies an issue, and whether it exists already. */
type Target = Readonly<{ project: string; label: string; exists: boolean }>

/** Jira refuses labels with spaces, and long ones. The plain form replaces the spaces, and drops long labels. */
function plainLabels(options: JiraOptions, texts: Texts): string[] {
  const labels = options.labels.map((template) => texts.optional(template).replace(/\s+/g, '_'))
  return labels.filter((label) => label !== '' && label.length <= labelLengthMax)
}

function issueFields(
  options: JiraOptions,
  { texts, plain }: Attempt,
  { project, label, exists }: Target,
): Record<string, unknown> {
  // The URL of version 3 ends with /rest/api/3
  const isV3 = /\/3\/*$/.test(new URL(options.api_url).pathname)
  const markup = isV3 ? noMarkup : jiraWikiMarkup
  const descriptionText =
    plain?.text({ escape: markup.escape }) ??
    texts.withMarkup(markup).body(options.description.template, isV3 ? documentLimit : textLimit)
  const text = isV3 ? descriptionText.trim() : descriptionText

  const priority = texts.optional(options.priority)
  const labels =
    plain === null ? options.labels.map((template) => texts.required(template)) : plainLabels(options, texts)

  const configuredFields = {
    ...(priority !== '' && { priority: { name: priority } }),
    ...(expandStructure(options.fields, texts) as object),
  }
  // A project may require any of these fields, so the plain form omits only those that Jira has refused.
  // `security` is always kept, because the issue would otherwise be visible to more people.
  const refusedNames = plain?.cause.fields ?? []
  const keptFields = Object.entries(configuredFields).filter(
    ([name]) => name === 'security' || !refusedNames.includes(name),
  )

  const maySet = ({ enable_update }: JiraField): boolean => !exists || enable_update !== false
  const setsDescription = text !== '' && maySet(options.description)
  const fields: Record<string, unknown> = {
    ...(setsDescription && { description: isV3 ? toDocument(text) : text }),
    issuetype: { name: texts.required(options.issue_type) },
    labels: [...labels, label].sort(compareCodeUnits),
    project: { key: project },
    ...(maySet(options.summary) && { summary: summaryOf(plain?.title ?? texts.title(options.summary.template)) }),
    ...Object.fromEntries(keptFields),
  }
  return objectWithSortedKeys(Object.entries(fields))
}

/**
 * `content` lists the HTTP statuses after which the plain form is tried. Searches and transitions have none, because
 * the plain form would not change them.
 */
const lookupRules: StatusRules = { content: [] }
/** Jira names the refused fields as the keys of `errors`. */
const issueRules: StatusRules = { fields: (body) => Object.keys(jsonObject(body)['errors'] ?? {}) }

function open(options: JiraOptions, { client }: IntegrationDependencies): Send {
  const apiUrl = options.api_url.replace(/\/+$/, '')
  const isCloud =
    options.api_type === 'cloud' ||
    (options.api_type === 'auto' && new URL(options.api_url).host.endsWith('atlassian.net'))
  const searchUrl = isCloud ? `${apiUrl}/search/jql`.replace('/rest/api/2/', '/rest/api/3/') : `${apiUrl}/search`

  const callApi = async (
    { signal }: Attempt,
    method: 'GET' | 'POST' | 'PUT',
    url: string,
    json?: unknown,
    rules = lookupRules,
  ): Promise<unknown> => {
    const headers = { 'Content-Type': 'application/json', 'Accept-Language': 'en' }
    const response = await post(client, { method, url, headers, ...(json !== undefined && { json }) }, signal, rules)
    const text = response.unredactedText
    try {
      return text === '' ? {} : (JSON.parse(text) as unknown)
    } catch {
      throw new SendFailure(`cannot read Jira's answer: ${response.text.slice(0, quotedLengthMax)}`, { retry: false })
    }
  }

  /** Reopens a closed issue if its group fires, and closes an open one if it does not. */
  const transitionIssue = async (attempt: Attempt, issue: Issue, isFiring: boolean): Promise<void> => {
    const category = issue.fields?.status?.statusCategory?.key
    const transitionName = isFiring ? options.reopen_transition : options.resolve_transition
    const isClosed = category === 'done'
    const needsTransition = isFiring ? isClosed : !isClosed
    if (category === undefined || !needsTransition || transitionName === '') return

    const url = `${apiUrl}/issue/${issue.key}/transitions`
    const { transitions = [] } = (await callApi(attempt, 'GET', url)) as {
      transitions?: { id: string; name: string }[]
    }
    const transition = transitions.find(({ name }) => name === transitionName)
    if (transition === undefined)
      throw new SendFailure(`can't find transition ${transitionName} for issue ${issue.key}`, { retry: false })
    await callApi(attempt, 'POST', url, { transition: { id: transition.id } })
  }

  return async (attempt) => {
    const { notification, texts } = attempt
    const isFiring = statusOf(notification.alerts) === 'firing'
    // The label by which the group's issue is found again
    const label = `ALERT{${groupHash(notification)}}`
    const project = texts.required(options.project)
    const search = { fields: ['status'], jql: searchQuery(options, project, label, isFiring), maxResults: 2 }
    const { issues = [] } = (await callApi(attempt, 'POST', searchUrl, search)) as { issues?: Issue[] }
    const issue = issues[0]
    if (issue === undefined && !isFiring) return

    const json = { fields: issueFields(options, attempt, { project, label, exists: issue !== undefined }) }
    if (issue === undefined) await callApi(attempt, 'POST', `${apiUrl}/issue`, json, issueRules)
    else {
      await callApi(attempt, 'PUT', `${apiUrl}/issue/${issue.key}`, json, issueRules)
      await transitionIssue(attempt, issue, isFiring)
    }
  }
}
