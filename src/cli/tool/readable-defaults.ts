// Prints the defaults of flags in --help as a user would type them. Commander itself prints JSON, such as `30000` for
// 30 seconds, and also prints `""` and `false`.
import type { HelpConfiguration, Option } from 'commander'
import { printDuration } from '../../core/model/duration.ts'

/** For `configureHelp`. Subcommands inherit it. */
export const readableDefaults = {
  optionDescription(option: Option): string {
    const choices = option.argChoices === undefined ? '' : `one of: ${option.argChoices.join(', ')}`
    const defaultText = option.defaultValueDescription ?? printDefault(option)
    const notes = [choices, defaultText === '' ? '' : `default: ${defaultText}`].filter((note) => note !== '')

    return notes.length === 0 ? option.description : `${option.description} (${notes.join('; ')})`
  },
} satisfies HelpConfiguration

/** Returns '' for the values that stand for a flag that was not given. */
function printDefault({ flags, defaultValue }: Option): string {
  const value: unknown = defaultValue
  if (typeof value === 'string') return value
  if (Array.isArray(value)) return value.join(',')
  if (value === true) return 'on'
  if (typeof value !== 'number' || !Number.isFinite(value)) return ''
  if (!flags.endsWith('<duration>')) return String(value)

  return value === 0 ? '' : printDuration(value)
}
