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

export type Finding = Readonly<{
  /** The option as a remark names it, such as `legend.calcs=median`. */
  text: string
  /** True if the option has a rule, which its value fails. False if the whole option is unknown. */
  hasRule: boolean
}>

const findingCharsMax = 100

const isUnset = (value: unknown): boolean =>
  value === undefined ||
  value === null ||
  value === '' ||
  (typeof value === 'object' && Object.keys(value).length === 0)

/**
 * Walks `option` and `rule` together, and returns a finding for each value that is set but not supported.
 * @param rule undefined for an unknown option.
 * @param path the keys that lead to `option`, such as `legend.calcs`.
 */
export function unsupported(option: unknown, rule: Rule | undefined, path = ''): readonly Finding[] {
  const values: unknown[] = [option].flat()
  return values.flatMap((value): readonly Finding[] => {
    if (isUnset(value)) return []

    if (typeof rule === 'object')
      return Object.entries(recordOf(value)).flatMap(([key, member]) => {
        const memberRule = Object.hasOwn(rule, key) ? rule[key] : rule['*']
        return unsupported(member, memberRule, path === '' ? key : `${path}.${key}`)
      })

    // An unknown option is harmless while it is off
    const isSupported = rule === undefined ? value === false : rule(value)
    if (isSupported) return []

    const text = typeof value === 'object' ? path : `${path}=${textOf(value)}`
    return [{ text: text.slice(0, findingCharsMax), hasRule: rule !== undefined }]
  })
}
