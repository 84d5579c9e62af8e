// Finds the options in a Grafana file that Promhive does not apply, by comparing them with rules for the supported
// values. Callers turn the findings into remarks, which tell the viewer what a panel does not show.
import { reducerNamed } from '../../../../protocols/http/dashboards/reducers.ts'
import { isDateFormat } from '../../../../protocols/http/dashboards/syntax.ts'
import { recordOf, textOf } from '../json.ts'

/**
 * Describes the supported values of an option: either a test, or rules for the members of an object, where `*` stands
 * for all other members. If the value is a list, the rule applies to each item.
 */
export type Rule = ((value: unknown) => boolean) | Rules
export type Rules = { readonly [key: string]: Rule }

export const anything: Rule = () => true
/** For an option that is only supported while it is off. */
export const off: Rule = (value) => value === false
export const oneOf =
  (...values: readonly unknown[]): Rule =>
  (value) =>
    values.includes(value)
/** For an option that names a function, such as `mean`, that reduces a series to one value. */
export const reducer: Rule = (value) => reducerNamed(textOf(value)) !== null
export const dateFormat: Rule = (value) => isDateFormat(textOf(value))
/** Rules for options of which every value is supported. */
export const any = (...names: readonly string[]): Rules => Object.fromEntries(names.map((name) => [name, anything]))

/**
 * `text` is the option as a remark names it. `isKnown`: there is a rule for the option, but its value is not supported.
 */
export type Finding = Readonly<{ text: string; isKnown: boolean }>

const isUnset = (value: unknown): boolean =>
  value === undefined ||
  value === null ||
  value === '' ||
  (typeof value === 'object' && Object.keys(value).length === 0)

/**
 * Walks `given` and `rule` together, and returns a finding for each value that is set but not supported.
 * @param rule undefined for an unknown option.
 * @param path the keys that lead to `given`, such as `legend.calcs`.
 */
export function unsupported(given: unknown, rule: Rule | undefined, path = ''): readonly Finding[] {
  return [given].flat().flatMap((value: unknown): readonly Finding[] => {
    if (isUnset(value)) return []
    if (typeof rule === 'object')
      return Object.entries(recordOf(value)).flatMap(([key, one]) =>
        unsupported(one, Object.hasOwn(rule, key) ? rule[key] : rule['*'], path === '' ? key : `${path}.${key}`),
      )

    // An unknown option is harmless while it is off
    if (rule?.(value) ?? value === false) return []
    return [
      {
        text: (typeof value === 'object' ? path : `${path}=${textOf(value)}`).slice(0, 100),
        isKnown: rule !== undefined,
      },
    ]
  })
}
