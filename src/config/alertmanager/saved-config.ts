// A configuration that a team saves by the API, in the format of Mimir:
//
//   template_files: {‹name›: ‹text›}
//   alertmanager_config: ‹the text of an alertmanager.yml›
//
// It inherits nothing from the configuration file, and must not use the server's files, environment variables or cloud
// credentials.
import { noEventOutputs } from '../../alerting/alertmanager/events/output.ts'
import type { MatcherMode } from '../../alerting/alertmanager/matching/matchers.ts'
import type { Destinations } from '../../alerting/alertmanager/receivers/destinations.ts'
import { entriesOf, urlKeys } from '../../alerting/alertmanager/receivers/addresses.ts'
import type { ReceiverOptions } from '../../alerting/alertmanager/receivers/receiver.ts'
import { savedRoutesLimits } from '../../core/base/limits.ts'
import { Secret } from '../../core/base/secret.ts'
import { field, map, Reader, struct, text, type Where } from '../../core/schema/schema.ts'
import { parseYaml } from '../../core/yaml/tree.ts'
import { finishTracing } from '../storage-config.ts'
import { parseAlertmanagerConfig, type AlertmanagerLoadResult, type AlertmanagerValue } from './alertmanager-config.ts'
import { toEventOutputs } from './event-recorder-config.ts'
import type { RouteValue } from './route-config.ts'
import { rootPath, wholeSection } from '../places.ts'

const documentConfig = struct('alertmanager.UserConfig', {
  template_files: field(map(text())),
  alertmanager_config: field(text()),
})

/** The two parts of a document, without checking them. `parts` is null if there are problems. */
export function readSavedParts(source: string) {
  const tree = parseYaml(source, 'document')
  if (tree.problems.length > 0) return { parts: null, problems: tree.problems }

  const reader = new Reader(tree, { file: 'document' })
  const parts = documentConfig.read(tree.root, reader, rootPath)
  if (parts?.alertmanager_config === '')
    reader.problemIn(parts, wholeSection, 'alertmanager_config is missing: the configuration as one text')
  return { parts: reader.problems.length === 0 ? parts! : null, problems: reader.problems }
}

/**
 * Parses a document and finds all its problems. Line numbers are relative to the text in `alertmanager_config`.
 * @param destinations where receivers may connect. Null skips this check when a stored document is loaded: a
 * destination that is no longer allowed must not disable other receivers.
 */
export function parseSavedConfig(
  source: string,
  mode: MatcherMode,
  destinations: Destinations | null,
): AlertmanagerLoadResult {
  const { parts, problems } = readSavedParts(source)
  if (parts === null) return { config: null, problems }

  // Stays null unless the text itself sets `resolve_timeout`
  let resolveTimeoutMs: number | null = null
  const result = parseAlertmanagerConfig(parts.alertmanager_config, 'alertmanager_config', mode, (value, reader) => {
    if (value.global !== null && reader.hasKey(value.global, 'resolve_timeout'))
      resolveTimeoutMs = value.global.resolve_timeout
    checkSections(value, reader)
    checkLimits(value, reader)
    for (const receiver of value.receivers) checkReceiver(receiver, destinations, reader)
  })
  if (result.config === null) return result

  const templateFiles = Object.keys(parts.template_files)
    .sort()
    .map((path) => ({ path, text: parts.template_files[path]! }))
  return { config: { ...result.config, templates: [], saved: { templateFiles, resolveTimeoutMs } }, problems: [] }
}

/** Refuses names of files, and the sections that only the configuration file may have. */
function checkSections(value: AlertmanagerValue, reader: Reader): void {
  // `fileNames` lists every setting of the document that names a file
  for (const { at, path } of reader.fileNames) {
    if (!path.startsWith('templates['))
      reader.problem(at, path, 'a saved configuration cannot name files: give the value itself')
  }
  value.templates.forEach((name, i) => {
    if (name.includes('/'))
      reader.problemIn(value, ['templates', i], 'a saved configuration has only the templates in template_files')
  })

  const onlyInFile = 'this section concerns the whole Alertmanager, and belongs in its configuration file'
  if (finishTracing(value.tracing) !== null) reader.problemIn(value, 'tracing', onlyInFile)
  if (toEventOutputs(value.event_recorder) !== noEventOutputs) reader.problemIn(value, 'event_recorder', onlyInFile)
}

function checkLimits(value: AlertmanagerValue, reader: Reader): void {
  const { entriesMax, groupIntervalMsMin } = savedRoutesLimits
  const withChildren = (route: RouteValue): RouteValue[] => [route, ...route.routes.flatMap(withChildren)]
  const routes = withChildren(value.route)

  const counts = [
    { key: 'route', noun: 'routes', count: routes.length },
    { key: 'receivers', noun: 'integrations', count: value.receivers.flatMap(entriesOf).length },
    { key: 'inhibit_rules', noun: 'inhibition rules', count: value.inhibit_rules.length },
  ]
  for (const { key, noun, count } of counts) {
    if (count > entriesMax) reader.problemIn(value, key, `${count} ${noun} exceed the limit of ${entriesMax}`)
  }

  for (const route of routes) {
    if (route.group_interval !== null && route.group_interval < groupIntervalMsMin)
      reader.problemIn(route, 'group_interval', `the shortest interval is ${groupIntervalMsMin / 1000}s`)
  }
}

/**
 * Tells the author early about destinations that would be refused. They are enforced in
 * src/alerting/alertmanager/receivers/confined-ports.ts.
 */
function checkReceiver(receiver: ReceiverOptions, destinations: Destinations | null, reader: Reader): void {
  const reportIfProblem = (entry: object, where: Where, problem: string | null = null): void => {
    // An entry that could not be read completely has a problem already
    if (problem !== null && !reader.isBroken(entry)) reader.problemIn(entry, where, problem)
  }
  const checkUrl = (entry: object, where: Where, value: string | Secret = ''): void => {
    const url = value instanceof Secret ? value.reveal() : value
    // The destination of a template is only known when a notification is sent
    if (url !== '' && !url.includes('{{')) reportIfProblem(entry, where, destinations?.refusalOf(url))
  }

  // An entry is one integration, such as an item of `slack_configs`
  for (const entry of entriesOf(receiver)) {
    const http = entry.http_config
    // Pushover's `url` is only a link in its message: the server does not connect to it.
    const isPushover = receiver.pushover_configs.some((pushover) => pushover === entry)
    if (!isPushover) for (const key of urlKeys) checkUrl(entry, key, entry[key])
    checkUrl(entry, ['http_config', 'oauth2', 'token_url'], http?.oauth2?.token_url)

    // Both of these sections have settings for a proxy
    const clients = [
      { client: http, path: ['http_config'] },
      { client: http?.oauth2, path: ['http_config', 'oauth2'] },
    ]
    for (const { client, path } of clients) {
      checkUrl(entry, [...path, 'proxy_url'], client?.proxy_url)
      // A line break in a header's name could inject another request to the proxy.
      const headerNames = Object.keys(client?.proxy_connect_header ?? {})
      if (headerNames.some((name) => !/^[\w-]+$/.test(name)))
        reportIfProblem(entry, [...path, 'proxy_connect_header'], 'invalid name of a header')
      if (client?.proxy_from_environment === true)
        reportIfProblem(
          entry,
          [...path, 'proxy_from_environment'],
          'a saved configuration cannot use the environment: set proxy_url',
        )
    }
  }

  for (const entry of receiver.email_configs)
    reportIfProblem(entry, 'smarthost', destinations?.mailRefusalOf(entry.smarthost))
  for (const entry of receiver.sns_configs) {
    const { access_key: accessKey, region, profile } = entry.sigv4
    const usesServerLogin = accessKey === '' || region === '' || profile !== ''
    if (usesServerLogin)
      reportIfProblem(
        entry,
        'sigv4',
        "a saved configuration cannot use the server's login to AWS: set region, access_key and secret_key",
      )
  }
}
