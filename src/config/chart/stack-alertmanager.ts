// The alertmanager.yml that kube-prometheus-stack 88 ("the stack") makes of its values. Helm merges
// `alertmanager.config` over the defaults of the chart, so the result must contain the stack's defaults, and must
// override all of Promhive's.
import { expandLiterals, isMap, mergeValues, readValues, type Values } from './helm-values.ts'

const stackDefaults: Values = {
  global: { resolve_timeout: '5m' },
  inhibit_rules: [
    {
      source_matchers: ['severity = critical'],
      target_matchers: ['severity =~ warning|info'],
      // The stack lacks `subject`, without which one critical `BlindSpot` would hide all others
      equal: ['namespace', 'alertname', 'subject'],
    },
    {
      source_matchers: ['severity = warning'],
      target_matchers: ['severity = info'],
      equal: ['namespace', 'alertname'],
    },
    { source_matchers: ['alertname = InfoInhibitor'], target_matchers: ['severity = info'], equal: ['namespace'] },
    { target_matchers: ['alertname = InfoInhibitor'] },
  ],
  route: {
    group_by: ['namespace'],
    group_wait: '30s',
    group_interval: '5m',
    repeat_interval: '12h',
    receiver: 'null',
    routes: [{ receiver: 'null', matchers: ['alertname = "Watchdog"'] }],
  },
  receivers: [{ name: 'null' }],
  templates: ['/etc/alertmanager/config/*.tmpl'],
}
/** Empty values for the keys that have defaults in Promhive's chart, so that Helm does not merge those defaults in. */
const emptyDefaults: Values = {
  inhibit_rules: [],
  route: { receiver: 'null', group_by: [], routes: [] },
  receivers: [{ name: 'null' }],
}

/**
 * @param values the stack's values under `alertmanager`.
 * @returns null if these values contain no configuration. `isComplete` is false if the configuration is a Helm template
 * that only the stack's chart can evaluate.
 */
export function alertmanagerConfig({
  config,
  stringConfig,
  tplConfig,
}: Values): Readonly<{ config: Values; isComplete: boolean }> | null {
  // With `tplConfig`, the stack renders the configuration as a Helm template, and prefers the text in `stringConfig`
  const isTemplate = tplConfig === true
  const hasStringConfig = typeof stringConfig === 'string' && stringConfig !== ''
  const written = isTemplate && hasStringConfig ? stringConfig : config
  if (typeof written !== 'string' && !isMap(written)) return null

  const { value, isComplete } = isTemplate ? expandLiterals(written) : { value: written, isComplete: true }
  // Helm merges only a map with the stack's defaults. A text replaces them.
  const merged = isMap(value) ? mergeValues(stackDefaults, value) : readValues(value as string, 'alertmanager.yml')
  return { config: mergeValues(emptyDefaults, withoutNulls(merged)), isComplete }
}

/** In Helm, null removes a key. */
function withoutNulls(values: Values): Values {
  const nonNullEntries = Object.entries(values).filter(([, value]) => value !== null)
  return Object.fromEntries(nonNullEntries.map(([key, value]) => [key, isMap(value) ? withoutNulls(value) : value]))
}
