// `route` and `inhibit_rules` of alertmanager.yml. Source: alertmanager config.Route, config/common.InhibitRule.
// Names such as 'config.plain' are its Go types, which appear in error messages.
import { spellingHint } from '../../core/schema/problem.ts'
import { isLabelName } from '../../alerting/alertmanager/matching/matchers.ts'
import type { InhibitRuleOptions } from '../../alerting/alertmanager/muting/inhibition.ts'
import type { RouteOptions } from '../../alerting/alertmanager/routing/route.ts'
import { quote } from '../../core/model/labels.ts'
import type { CompiledMatcher } from '../../core/model/matching.ts'
import {
  alwaysPrinted,
  bool,
  duration,
  field,
  list,
  map,
  nullableList,
  optional,
  struct,
  text,
} from '../../core/schema/schema.ts'
import type { Reader, Schema, StructSchema, ValueOf } from '../../core/schema/schema.ts'
import { allMatchers, matcherList, matchMap, matchRegexMap, type MatcherReading } from './matchers-config.ts'
import { wholeSection } from '../places.ts'

/** A route in the form of the file. Durations are in ms. Null, and the receiver '', inherit from the parent route. */
export type RouteValue = Readonly<{
  receiver: string
  group_by: readonly string[] | null
  match: Readonly<Record<string, string>>
  match_re: Readonly<Record<string, string>>
  matchers: readonly CompiledMatcher[]
  mute_time_intervals: readonly string[]
  active_time_intervals: readonly string[]
  continue: boolean
  routes: readonly RouteValue[]
  group_wait: number | null
  group_interval: number | null
  repeat_interval: number | null
  labels: Readonly<Record<string, string>>
}>

/** In `group_by`, stands for all labels. */
const groupByAll = '...'

/** The schema of a route. `reading` chooses the syntax of matchers and label names, and receives warnings. */
export function routeConfig(reading: MatcherReading): Schema<RouteValue> {
  const { mode } = reading
  const refuseZero = (value: number | null, key: string, report: (key: string, message: string) => void): void => {
    if (value === 0) report(key, `${key} cannot be zero`)
  }
  // The schema is recursive. `children` refers to `schema` lazily, because that is only defined below
  const children: Schema<RouteValue> = {
    read: (node, reader, path) => schema.read(node, reader, path),
    zero: () => schema.zero(),
    isZero: (value) => schema.isZero(value),
    print: (value) => schema.print(value),
  }
  const schema = struct(
    'config.plain',
    {
      receiver: field(text()),
      group_by: field(nullableList(text(), '[]string')),
      match: field(matchMap),
      match_re: field(matchRegexMap),
      matchers: field(matcherList(reading)),
      mute_time_intervals: field(list(text())),
      active_time_intervals: field(list(text())),
      continue: alwaysPrinted(bool()),
      routes: field(list(children, '[]*config.Route', 'empty or null route')),
      group_wait: field(optional(duration())),
      group_interval: field(optional(duration())),
      repeat_interval: field(optional(duration())),
      labels: field(
        map(text(), 'model.LabelSet', {
          key: (name) => (isLabelName(name, mode) ? null : `invalid label name ${quote(name)} in route labels`),
        }),
      ),
    },
    {
      check(route, report) {
        const names = route.group_by ?? []
        names.forEach((name, i) => {
          if (name === groupByAll) return
          if (!isLabelName(name, mode)) report(['group_by', i], `invalid label name ${quote(name)} in group_by list`)
          else if (names.indexOf(name) < i) report(['group_by', i], `duplicated label ${quote(name)} in group_by`)
        })
        if (names.includes(groupByAll) && names.some((name) => name !== groupByAll)) {
          report('group_by', 'cannot have wildcard group_by (`...`) and other labels at the same time')
        }
        refuseZero(route.group_interval, 'group_interval', report)
        refuseZero(route.repeat_interval, 'repeat_interval', report)
      },
    },
  ) as StructSchema<never> & Schema<RouteValue>
  return schema
}

/** The names that a route may refer to. */
export type RouteNames = Readonly<{ receivers: ReadonlySet<string>; timeIntervals: ReadonlySet<string> }>

/** Reports combinations that are not allowed in the routing tree, and unknown names. */
export function checkRoutes(root: RouteValue, names: RouteNames, reader: Reader): void {
  if (root.receiver === '') reader.problemIn(root, wholeSection, 'root route must specify a default receiver')
  for (const key of ['match', 'match_re', 'matchers'] as const) {
    if (Object.keys(root[key]).length > 0) reader.problemIn(root, key, 'root route must not have any matchers')
  }
  if (root.mute_time_intervals.length > 0)
    reader.problemIn(root, 'mute_time_intervals', 'root route must not have any mute time intervals')
  if (root.active_time_intervals.length > 0) {
    reader.problemIn(root, 'active_time_intervals', 'root route must not have any active time intervals')
  }
  if (root.continue) reader.problemIn(root, 'continue', 'cannot have continue in root route')

  const checkReferences = (route: RouteValue): void => {
    if (route.receiver !== '' && !names.receivers.has(route.receiver)) {
      reader.problemIn(
        route,
        'receiver',
        `undefined receiver ${quote(route.receiver)} used in route`,
        spellingHint(route.receiver, names.receivers),
      )
    }
    for (const key of ['mute_time_intervals', 'active_time_intervals'] as const) {
      route[key].forEach((name, i) => {
        if (!names.timeIntervals.has(name))
          reader.problemIn(
            route,
            [key, i],
            `undefined time interval ${quote(name)} used in route`,
            spellingHint(name, names.timeIntervals),
          )
      })
    }
    route.routes.forEach(checkReferences)
  }
  checkReferences(root)
}

export function toRouteOptions(route: RouteValue): RouteOptions {
  const groupsByAll = route.group_by?.includes(groupByAll) === true
  // A route's key identifies it in the notification log. Alertmanager prints `match_re` with anchors there, so
  // `keyMatchers` has anchored copies, which serve only to print the same key
  const anchored = Object.entries(route.match_re).map(([name, source]) => [name, `^(?:${source})$`] as const)
  return Object.freeze({
    receiver: route.receiver === '' ? null : route.receiver,
    matchers: allMatchers(route.match, route.match_re, route.matchers),
    ...(anchored.length > 0 && { keyMatchers: allMatchers(route.match, Object.fromEntries(anchored), route.matchers) }),
    continue: route.continue,
    groupBy: groupsByAll ? 'all' : route.group_by,
    groupWaitMs: route.group_wait,
    groupIntervalMs: route.group_interval,
    repeatIntervalMs: route.repeat_interval,
    muteTimeIntervals: route.mute_time_intervals,
    activeTimeIntervals: route.active_time_intervals,
    labels: route.labels,
    routes: Object.freeze(route.routes.map(toRouteOptions)),
  })
}

export function inhibitRuleConfig(reading: MatcherReading) {
  return struct(
    'common.plain',
    {
      name: field(text()),
      source_match: field(matchMap),
      source_match_re: field(matchRegexMap),
      source_matchers: field(matcherList(reading)),
      target_match: field(matchMap),
      target_match_re: field(matchRegexMap),
      target_matchers: field(matcherList(reading)),
      equal: field(list(text())),
    },
    {
      check(rule, report) {
        rule.equal.forEach((name, i) => {
          if (!isLabelName(name, reading.mode)) report(['equal', i], `invalid label name ${quote(name)} in equal list`)
        })
      },
    },
  )
}
export type InhibitRuleValue = ValueOf<ReturnType<typeof inhibitRuleConfig>>

export function toInhibitRule(rule: InhibitRuleValue): InhibitRuleOptions {
  return Object.freeze({
    name: rule.name,
    sourceMatchers: allMatchers(rule.source_match, rule.source_match_re, rule.source_matchers),
    targetMatchers: allMatchers(rule.target_match, rule.target_match_re, rule.target_matchers),
    equal: rule.equal,
  })
}
