// Converts an AlertmanagerConfig to sections of alertmanager.yml, as prometheus-operator does: names of receivers begin
// with the names of the namespace and the resource, and its routes and inhibition rules apply only to alerts of its
// namespace.
// Source: prometheus-operator pkg/alertmanager/amcfg.go.
import { isLegacyLabelName } from '../../core/model/labels.ts'
import { httpClient, type HttpClient } from './http-client.ts'
import { snakeCase, withErrorPrefix, type Assets, type KeyReference, type Section } from './resource.ts'

type Matcher = Readonly<{ name: string; value?: string; matchType?: string; regex?: boolean }>
type Route = Readonly<{
  receiver?: string
  groupBy?: readonly string[]
  groupWait?: string
  groupInterval?: string
  repeatInterval?: string
  matchers?: readonly Matcher[]
  continue?: boolean
  routes?: readonly Route[]
  muteTimeIntervals?: readonly string[]
  activeTimeIntervals?: readonly string[]
}>
type TimeInterval = Readonly<{
  times?: readonly Readonly<{ startTime: string; endTime: string }>[]
  weekdays?: readonly string[]
  daysOfMonth?: readonly Readonly<{ start: number; end: number }>[]
  months?: readonly string[]
  years?: readonly string[]
}>
export type AlertmanagerConfigSpec = Readonly<{
  route?: Route
  receivers?: readonly Readonly<{ name: string } & Record<string, unknown>>[]
  inhibitRules?: readonly Readonly<{
    sourceMatch?: readonly Matcher[]
    targetMatch?: readonly Matcher[]
    equal?: readonly string[]
  }>[]
  muteTimeIntervals?: readonly Readonly<{ name: string; timeIntervals?: readonly TimeInterval[] }>[]
}>
export type AlertmanagerSections = Readonly<{
  routes: readonly Section[]
  receivers: readonly Section[]
  inhibitRules: readonly Section[]
  timeIntervals: readonly Section[]
}>
type ConfigResource = Readonly<{ namespace: string; name: string; spec: AlertmanagerConfigSpec }>

/**
 * Throws if a Secret is missing, and names the field.
 * @param isEnforced false: the routes match alerts of all namespaces.
 * @param assets reads the keys of Secrets and ConfigMaps.
 */
export function alertmanagerSections(
  { namespace, name, spec }: ConfigResource,
  isEnforced: boolean,
  assets: Assets,
): AlertmanagerSections {
  const qualifyName = (text: string): string => `${namespace}/${name}/${text}`
  const namespaceMatchers = isEnforced ? [`namespace=${JSON.stringify(namespace)}`] : []
  const inhibitRules = (spec.inhibitRules ?? []).map(({ sourceMatch = [], targetMatch = [], equal }) => ({
    source_matchers: [...new Set([...sourceMatch.map(matcherText), ...namespaceMatchers])],
    target_matchers: [...new Set([...targetMatch.map(matcherText), ...namespaceMatchers])],
    equal,
  }))
  // Without a route, no receiver and no time interval could be used
  if (spec.route === undefined) return { routes: [], receivers: [], inhibitRules, timeIntervals: [] }

  const route = routeSection(spec.route, qualifyName)
  const routeMatchers = [...(route['matchers'] as readonly string[]), ...namespaceMatchers]
  return {
    routes: [{ ...route, matchers: routeMatchers, continue: true }],
    receivers: (spec.receivers ?? []).map(({ name: receiver, ...integrations }, i) => ({
      name: qualifyName(receiver),
      ...integrationSections(`receivers[${i}]`, integrations, assets),
    })),
    inhibitRules,
    timeIntervals: (spec.muteTimeIntervals ?? []).map(({ name: interval, timeIntervals = [] }) => ({
      name: qualifyName(interval),
      time_intervals: timeIntervals.map(timeIntervalSection),
    })),
  }
}

/** Converts a receiver's lists of integrations, such as `slackConfigs`. `receiverPath` is for error messages. */
function integrationSections(receiverPath: string, integrations: Section, assets: Assets): Section {
  const sections = Object.entries(integrations).map(([kind, entries]): [string, Section[]] => {
    const converted = (entries as readonly Section[]).map((entry, i) =>
      withErrorPrefix(`${receiverPath}.${kind}[${i}]`, () => convertFields(kind, entry, assets)),
    )
    return [snakeCase(kind), converted]
  })
  return Object.fromEntries(sections)
}

function timeIntervalSection({ times, weekdays, daysOfMonth, months, years }: TimeInterval): Section {
  return {
    times: times?.map(({ startTime, endTime }) => ({ start_time: startTime, end_time: endTime })),
    weekdays: weekdays?.map((day) => day.toLowerCase()),
    days_of_month: daysOfMonth?.map(({ start, end }) => `${start}:${end}`),
    months: months?.map((month) => month.toLowerCase()),
    years,
  }
}

function routeSection(route: Route, qualifyName: (name: string) => string): Section {
  const { receiver = '', matchers = [], routes = [] } = route
  return {
    receiver: receiver === '' ? undefined : qualifyName(receiver),
    group_by: route.groupBy,
    group_wait: route.groupWait || undefined,
    group_interval: route.groupInterval || undefined,
    repeat_interval: route.repeatInterval || undefined,
    continue: route.continue,
    matchers: matchers.map(matcherText),
    mute_time_intervals: route.muteTimeIntervals?.map(qualifyName),
    active_time_intervals: route.activeTimeIntervals?.map(qualifyName),
    routes: routes.map((child) => routeSection(child, qualifyName)),
  }
}

function matcherText({ name, value = '', matchType = '', regex = false }: Matcher): string {
  const printedName = isLegacyLabelName(name) ? name : JSON.stringify(name)
  const operator = matchType || (regex ? '=~' : '=')
  return `${printedName}${operator}${JSON.stringify(value)}`
}

/** Fields with another name in alertmanager.yml, for one integration or for all. */
const renamedFields: Readonly<Record<string, string>> = {
  'discordConfigs.apiURL': 'webhook_url',
  'pagerdutyConfigs.pagerDutyImageConfigs': 'images',
  'pagerdutyConfigs.pagerDutyLinkConfigs': 'links',
  'pagerdutyConfigs.pagerDutyLinkConfigs.alt': 'text',
  urlSecret: 'url',
  useAWSHTTPClient: 'use_aws_http_client',
  useFIPSSTSEndpoint: 'use_fips_sts_endpoint',
}
/** Lists of `{key, value}` that are maps in alertmanager.yml. */
const keyValueListFields = new Set(['headers', 'details', 'customFields'])
/** Texts that have a meaning when they are empty. */
const fieldsKeptIfEmpty = new Set(['emailConfigs.html', 'emailConfigs.text'])

/**
 * Converts the fields of one integration, or of an object within it, to keys of alertmanager.yml. `path` is such as
 * `slackConfigs`.
 */
function convertFields(path: string, entry: Section, assets: Assets): Section {
  const section: Record<string, unknown> = {}
  for (const [field, value] of Object.entries(entry)) {
    const fieldPath = `${path}.${field}`
    if (value === undefined || value === null) continue
    if (value === '' && !fieldsKeptIfEmpty.has(fieldPath)) continue
    const key = renamedFields[fieldPath] ?? renamedFields[field] ?? snakeCase(field)
    section[key] = withErrorPrefix(field, () => convertValue(fieldPath, field, value, assets))
  }
  return section
}

function convertValue(fieldPath: string, field: string, value: unknown, assets: Assets): unknown {
  if (field === 'httpConfig') {
    const { proxyURL, ...client } = value as HttpClient & { proxyURL?: string }
    return httpClient(proxyURL ? { ...client, proxyUrl: proxyURL } : client, assets)
  }
  if (field === 'tlsConfig')
    return httpClient({ tlsConfig: value as NonNullable<HttpClient['tlsConfig']> }, assets)['tls_config']
  if (field === 'threading')
    return { enabled: true, thread_by_date: (value as { threadByDate?: string }).threadByDate?.toLowerCase() }
  // The user chooses the keys of this map, so they must not be renamed
  if (field === 'attributes') return value
  if (keyValueListFields.has(field)) {
    const pairs = value as readonly Readonly<{ key: string; value: string }>[]
    return Object.fromEntries(pairs.map((pair) => [pair.key, pair.value]))
  }

  if (Array.isArray(value))
    return value.map((item: unknown) => (isObject(item) ? convertFields(fieldPath, item, assets) : item))
  if (!isObject(value)) return value
  // An object with a `key` refers to a Secret
  if (typeof value['key'] === 'string') return assets.secret(value as KeyReference).trim()
  return convertFields(fieldPath, value, assets)
}

const isObject = (value: unknown): value is Section =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
