// Commander keeps only the last value of a repeated flag, so that the first address or keyword is left out unnoticed.
import type { Command } from 'commander'

type Exceptions = Readonly<{
  /** The flags that collect their values, such as `--copy-into`. */
  repeatable?: readonly string[]
  /** A sentence that says how to use several values. */
  advice?: string
}>

/** Makes a command and its verbs refuse a second, different value of a flag. Call it after all flags are declared. */
export function onlyOnce(command: Command, { repeatable = [], advice = '' }: Exceptions = {}): Command {
  for (const verb of command.commands) onlyOnce(verb, { repeatable, advice })

  for (const option of command.options) {
    const { long = option.flags, required, optional, variadic, parseArg } = option
    const takesOneValue = (required || optional) && !variadic && !repeatable.includes(long)
    if (!takesOneValue) continue

    let previousText = ''
    option.argParser((text: string, previous: unknown) => {
      const isSecondValue = command.getOptionValueSource(option.attributeName()) === 'cli' && text !== previousText
      // Commander's own error for a value would print that value, although it may be secret
      if (isSecondValue) command.error(`error: Give ${long} once. ${advice}`.trimEnd())
      previousText = text
      return parseArg === undefined ? text : parseArg(text, previous)
    })
  }
  return command
}
