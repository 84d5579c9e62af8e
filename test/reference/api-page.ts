// docs/reference/api.md, from the descriptions of the OpenAPI document and the recorded examples.
import type { Parameter } from '../../src/web/api/prometheus/openapi-operation.ts'
import type { OwnOperation } from '../../src/web/api/prometheus/openapi/own-operation.ts'
import { fullDescription, ownTopics, templateOf } from '../../src/web/api/prometheus/openapi/own-paths.ts'
import { partsOf, recordedExamples, type Exchange } from './exchange.ts'
import { anchorOf, code, codeBlock, guideLink, page, paragraph, table, type Files } from './markdown.ts'

const examples = new Map(recordedExamples().map((example) => [example.operation, example]))

const introduction = [
  `These are the paths that Promhive adds to the [API of Prometheus](../reference/http-api.md). Those below \`/api/v1\` are stable;
  the others may change with a release. Every server describes them in \`/api/v1/openapi.yaml\`, with the schemas of all
  responses.`,
  `Parameters go into the URL. A path with both GET and POST also takes them as a form. Times in parameters are RFC 3339
  or Unix seconds, and fields that end in \`Ms\` are milliseconds. [Rights](../access.md#rights) matter only with an
  access file.`,
  `Most responses have the envelope of Prometheus: \`status\`, then \`data\` or an [error](../reference/errors.md), and \`warnings\`
  if the result is incomplete. The examples were recorded from a real server; \`…\` stands for what is left out.`,
]

export function apiPage(): Files {
  return page('api', 'API', [
    ...introduction.map(paragraph),
    ...ownTopics.flatMap(({ title, description, guide, operations }) => [
      `## ${title}`,
      paragraph(`${description} ${guideLink(guide)}`),
      table(
        operations.map((one) => ({ request: signatureOf(one), purpose: `[${one.summary}](${anchorOf(one.summary)})` })),
      ),
      ...operations.flatMap((operation) => describe(operation, operations)),
    ]),
    ...additions(),
  ])
}

const signatureOf = ({ methods, path }: OwnOperation): string => code(`${methods.join(', ')} ${templateOf(path)}`)

function describe(operation: OwnOperation, siblings: readonly OwnOperation[]): string[] {
  const { summary, methods, path, parameters = [], response } = operation
  const [request, ...result] = exampleOf(`${methods[0]} ${templateOf(path)}`)
  const firstAlike = siblings.find((other) => JSON.stringify(other.response) === JSON.stringify(response))!
  const reference = `The response is as in [${firstAlike.summary}](${anchorOf(firstAlike.summary)}).`

  return [
    `### ${summary}`,
    signatureOf(operation),
    paragraph(fullDescription(operation)),
    table(parameters.map(parameterRow)),
    request!,
    ...(firstAlike === operation ? result : [reference]),
  ]
}

function parameterRow({ name, description, schema, required, in: place }: Parameter): Record<string, string> {
  const sentences = [description]
  if (required === true) sentences.push('Required.')
  if (schema['type'] === 'array') sentences.push('May be repeated.')
  return { parameter: place === 'header' ? `header ${code(name)}` : code(name), meaning: sentences.join(' ') }
}

function additions(): string[] {
  return [
    '## Additions to `/api/v1`',
    '### Summarize targets',
    paragraph(`\`GET /api/v1/targets/overview\` returns counts, the reasons of failures, and the worst 1,000 targets.
      \`scrapePool\`, \`health\` and \`search\` choose among them. With \`probes=true\`, a failing check or probe
      counts as down.`),
    ...exampleOf('GET /api/v1/targets/overview'),
    '### List failures of service discovery',
    '`GET /api/v1/targets/discovery` says which sections cannot be refreshed, why, and since when.',
    ...exampleOf('GET /api/v1/targets/discovery'),
    '### Report a cron job',
    paragraph(`\`POST /api/v1/cron/{name}\` takes a form with the \`token\` and the \`exit_code\` of a
      [cron job](checks.md#cron-jobs), and responds with 204. It needs no login.`),
    '### Further parameters and fields',
    paragraph(`\`/api/v1/query_range\` with \`columns=1\` responds with \`"resultType":"columns"\`, in less than half the
      bytes. Each series has a \`column\` with one value for each step: a number, \`"NaN"\`, \`"+Inf"\`, \`"-Inf"\`, or
      \`null\` where there is no sample. Prometheus ignores the parameter.`),
    paragraph(`\`/api/v1/status/tsdb\` also takes VictoriaMetrics' \`match[]\`, \`focusLabel\` and \`topN\`, and then adds
      \`totalSeries\` and \`seriesCountByFocusLabelValue\`. \`headStats\` are always those of all series.`),
    'In `/api/v1/rules`, a group that is in its [warm-up](../on-call.md#after-a-restart) has `warmUpUntil`.',
  ]
}

/** The command, and then its output if that is JSON. */
function exampleOf(operation: string): string[] {
  const example = examples.get(operation)
  if (example === undefined)
    throw new Error(`${operation} has no example: add it to example-requests.ts, and run npm run reference -- --record`)

  const command = codeBlock('sh', curlCommand(example))
  return example.mediaType === 'application/json'
    ? [command, codeBlock('json', printJson(example.response))]
    : [command]
}

function curlCommand(example: Exchange): string {
  const { method, path, query } = partsOf(example)
  const isPlain = query.every(([, value]) => /^[\w./-]+$/.test(value!))
  const search = query.map(([name, value]) => `${name}=${value}`)
  const url = `http://localhost:9090${path}`

  const words = method === 'GET' ? ['curl'] : ['curl', '-X', method]
  if (method === 'GET' && !isPlain) words.push('-G')
  words.push(isPlain && query.length > 0 ? `'${url}?${search.join('&')}'` : url)

  return [
    words.join(' '),
    ...Object.entries(example.headers ?? {}).map(([name, value]) => `-H '${name}: ${value}'`),
    ...(isPlain ? [] : search.map((pair) => `--data-urlencode '${pair.trim()}'`)),
    ...(example.body === undefined ? [] : [`--data-binary '${example.body.trim()}'`]),
  ].join(' \\\n  ')
}

const shown = { items: 2, fields: 30, characters: 200, inlineColumns: 90 }

/** Keeps small values on one line, and shortens large ones. */
function printJson(value: unknown, indent = ''): string {
  if (typeof value === 'string' && value.length > shown.characters)
    return JSON.stringify(`${value.slice(0, shown.characters)}…`)
  if (typeof value !== 'object' || value === null) return JSON.stringify(value)

  const isList = Array.isArray(value)
  const inner = `${indent}  `
  const entries = Object.entries(value).map(([key, item]) => (isList ? '' : `"${key}": `) + printJson(item, inner))
  const enclose = (text: string): string => (isList ? `[${text}]` : `{${text}}`)

  const inline = entries.join(', ')
  if (indent.length + inline.length <= shown.inlineColumns && !inline.includes('\n')) return enclose(inline)

  const isLong = entries.length > (isList ? shown.items : shown.fields)
  const lines = isLong ? [...entries.slice(0, shown.items), '…'] : entries
  return enclose(`\n${lines.map((line) => inner + line).join(',\n')}\n${indent}`)
}
