// The section `built_in_rules` of prometheus.yml, which Prometheus does not have (docs/built-in-rules.md).
import { bool, duration, field, float, list, optional, struct, text, type ValueOf } from '../../core/schema/schema.ts'
import { services } from './service-files.ts'

export type BuiltInRuleOptions = Readonly<{
  /** Whether the server has all built-in rules, and not only those that its checks need. */
  hasAll: boolean
  /** Null if it is not set. */
  downAfterMs: number | null
  diskPercent: number | null
  /** The services whose rules it has. Null if it is not set. */
  services: readonly string[] | null
  /** The names of the rules that are turned off. */
  disabled: readonly string[]
}>

/** Values between 0 and 1 are refused, because 0.9 most likely means 90 % and not 0.9 %. */
export const isDiskPercent = (percent: number): boolean => percent === 0 || (percent >= 1 && percent < 100)

export const builtInRulesConfig = struct(
  'config.BuiltInRules',
  {
    all: field(bool()),
    down_after: field(optional(duration())),
    disk_percent: field(optional(float())),
    services: field(optional(list(text()))),
    disabled: field(list(text())),
  },
  {
    check({ disk_percent: percent, services: chosen }, report) {
      if (percent !== null && !isDiskPercent(percent)) report('disk_percent', 'expected a percentage such as 90')

      const known = chosen === null ? [] : services().map(({ name }) => name)
      for (const name of chosen ?? [])
        if (!known.includes(name)) report('services', `there is no service ${name}: expected ${known.join(', ')}`)
    },
  },
)

export function finishBuiltInRules(value: ValueOf<typeof builtInRulesConfig>): BuiltInRuleOptions {
  return {
    hasAll: value.all,
    downAfterMs: value.down_after,
    diskPercent: value.disk_percent,
    services: value.services,
    disabled: value.disabled,
  }
}
