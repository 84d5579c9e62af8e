// Converts an AlertmanagerConfig to sections of alertmanager.yml, as prometheus-operator does: names of receivers begin
// with the names of the namespace and the resource, and its routes and inhibition rules apply only to alerts of its
// namespace.
// Source: prometheus-operator pkg/alertmanager/amcfg.go.
import { isLegacyLabelName } from '../../core/model/labels.ts'
import { httpClient, type HttpClient } from './http-client.ts'
import { snakeCase, within, type Assets, type KeyOf, type Section } from './resource.ts'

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
type Named = Readonly<{ namespace: string; name: string; spec: AlertmanagerConfigSpec }>

/**
 * Throws if a Secret is missing, and names the field.
 * @param isEnforced false: the routes match alerts of all namespaces.
 * @param assets reads the keys of Secrets and ConfigMaps.
 */
export function alertmanagerSections(
  { namespace, name, spec }: Named,
  isEnforced: boolean,
  assets: Assets,
): AlertmanagerSections {
  const own = (text: string): string => `${namespace}/${name}/${text}`
  const ofNamespace = isEnforced ? [`namespace=${JSON.stringify(namespace)}`] : []
  const inhibitRules = (spec.inhibitRules ?? []).map(({ sourceMatch = [], targetMatch = [], equal }) => ({
    source_matchers: [...new Set([...sourceMatch.map(matcher), ...ofNamespace])],
    target_matchers: [...new Set([...targetMatch.map(matcher), ...ofNamespace])],
    equal,
  }))
  if (spec.route === undefined) return { routes: [], receivers: [], inhibitRules, timeIntervals: [] }
  const route = routeSection(spec.route, own)
  return {
    routes: [{ ...route, matchers: [...(route['matchers'] as readonly string[]), ...ofNamespace], continue: true }],
    receivers: (spec.receivers ?? []).map(({ name: receiver, ...lists }, i) => ({
      name: own(receiver),
      ...Object.fromEntries(
        Object.entries(lists).map(([kind, entries]) => [
          snakeCase(kind),
          (entries as readonly Section[]).map((entry, j) =>
            within(`receivers[${i}].${kind}[${j}]`, () => integration(kind, entry, assets)),
          ),
        ]),
      ),
    })),
    inhibitRules,
    timeIntervals: (spec.muteTimeIntervals ?? []).map(({ name: interval, timeIntervals = [] }) => ({
      name: own(interval),
      time_intervals: timeIntervals.map(({ times, weekdays, daysOfMonth, months, years }) => ({
        times: times?.map(({ startTime, endTime }) => ({ start_time: startTime, end_time: endTime })),
        weekdays: weekdays?.map((day) => day.toLowerCase()),
        days_of_month: daysOfMonth?.map(({ start, end }) => `${start}:${end}`),
        months: months?.map((month) => month.toLowerCase()),
        years,
      })),
    })),
  }
}

function routeSection(route: Route, own: (name: string) => string): Section {
  const { receiver = '', matchers = [], routes = [] } = route
  return {
    receiver: receiver === '' ? undefined : own(receiver),
    group_by: route.groupBy,
    group_wait: route.groupWait || undefined,
    group_interval: route.groupInterval || undefined,
    repeat_interval: route.repeatInterval || undefined,
    continue: route.continue,
    matchers: matchers.map(matcher),
    mute_time_intervals: route.muteTimeIntervals?.map(own),
    active_time_intervals: route.activeTimeIntervals?.map(own),
    routes: routes.map((child) => routeSection(child, own)),
  }
}

function matcher({ name, value = '', matchType = '', regex = false }: Matcher): string {
  return `${isLegacyLabelName(name) ? name : JSON.stringify(name)}${matchType || (regex ? '=~' : '=')}${JSON.stringify(value)}`
}

/** Fields with another name in alertmanager.yml, for one integration or for all. */
const renamed: Readonly<Record<string, string>> = {
  'discordConfigs.apiURL': 'webhook_url',
  'pagerdutyConfigs.pagerDutyImageConfigs': 'images',
  'pagerdutyConfigs.pagerDutyLinkConfigs': 'links',
  'pagerdutyConfigs.pagerDutyLinkConfigs.alt': 'text',
  urlSecret: 'url',
  useAWSHTTPClient: 'use_aws_http_client',
  useFIPSSTSEndpoint: 'use_fips_sts_endpoint',
}
/** Lists of `{key, value}` that are maps in alertmanager.yml. */
const pairs = new Set(['headers', 'details', 'customFields'])
/** Texts that have a meaning when they are empty. */
const maybeEmpty = new Set(['emailConfigs.html', 'emailConfigs.text'])

/**
 * Converts the fields of one integration, or of an object within it, to keys of alertmanager.yml. `path` is such as
 * `slackConfigs`. `within` adds the field's name to the message of an error.
 */
function integration(path: string, entry: Section, assets: Assets): Section {
  const section: Record<string, unknown> = {}
  for (const [field, value] of Object.entries(entry)) {
    const place = `${path}.${field}`
    if (value === undefined || value === null || (value === '' && !maybeEmpty.has(place))) continue
    section[renamed[place] ?? renamed[field] ?? snakeCase(field)] = within(field, () =>
      valueOf(place, field, value, assets),
    )
  }
  return section
}

function valueOf(place: string, field: string, value: unknown, assets: Assets): unknown {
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
  if (pairs.has(field))
    return Object.fromEntries(
      (value as readonly Readonly<{ key: string; value: string }>[]).map((one) => [one.key, one.value]),
    )
  if (Array.isArray(value)) return value.map((one: unknown) => (isObject(one) ? integration(place, one, assets) : one))
  if (!isObject(value)) return value
  // An object with a `key` refers to a Secret
  return typeof value['key'] === 'string' ? assets.secret(value as KeyOf).trim() : integration(place, value, assets)
}

const isObject = (value: unknown): value is Section =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
