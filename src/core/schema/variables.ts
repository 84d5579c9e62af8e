// Finds references to environment variables that stay in a configuration as text. A reference is a valid password, so
// the mistake would otherwise show only when a request fails. And because it may really be the password, the finding is
// a warning and not an error.
import { variableNamesIn } from '../yaml/environment.ts'
import { expandedTag } from '../yaml/scalar.ts'
import { printProblem } from './problem.ts'
import type { Reader } from './schema.ts'

/** What checks of a configuration report about its environment variables. It contains none of their values. */
export type VariableUse = Readonly<{
  /** Warnings about references that were not replaced. */
  warnings: readonly string[]
  /** The variables whose values were inserted into secrets. */
  secretNames: readonly string[]
}>

/** The spellings of other programs: `${NAME}`, `${NAME:-default}` and `$(NAME)`. */
const enclosedReference = /\$\{(?!env:)([A-Za-z_]\w*)(?::[^{}]*)?\}|\$\(([A-Za-z_]\w*)\)/
const bareReference = /^\$([A-Za-z_]\w*)$/
const conventionalName = /^([A-Z]+|[A-Z0-9]+(_[A-Z0-9]+)+)$/
const expandedFiles = 'prometheus.yml and alertmanager.yml'

/** For a file that --config.expand-env would expand, but that is loaded without the flag. */
export const missingFlagWarnings = (text: string, file: string): string[] =>
  distinctNamesIn(text).map((name) => `${file}: \${env:${name}} is not replaced without --config.expand-env`)

/** For a file to which --config.expand-env does not apply. */
export const neverExpandedWarnings = (text: string, file: string): string[] =>
  distinctNamesIn(text).map(
    (name) => `${file}: \${env:${name}} is used as written, because variables are replaced only in ${expandedFiles}`,
  )

const distinctNamesIn = (text: string): string[] => [...new Set(variableNamesIn(text))]

/** Warns of the secrets in a file that refer to a variable in the syntax of another program. */
export function otherSyntaxWarnings({ secrets, tree, file }: Reader): string[] {
  return Array.from(secrets).flatMap(([node, path]) => {
    // A secret with this tag came from the environment, so its text is a value and not a reference
    const name = node.tag === expandedTag ? null : referencedName(node.text)
    if (name === null) return []

    const advice = `Variables are written as \${env:${name}}, need --config.expand-env, and work only in ${expandedFiles}`
    const message = `this secret looks like a variable, but is used as written. ${advice}`
    return printProblem({ file, ...tree.place(node.at), path, message })
  })
}

/** The name to show in a warning; null if the secret does not look like a reference. */
function referencedName(secret: string): string | null {
  const [, nameInBraces, nameInParentheses] = enclosedReference.exec(secret) ?? []
  const enclosedName = nameInBraces ?? nameInParentheses
  if (enclosedName !== undefined) return enclosedName

  const [, name] = bareReference.exec(secret) ?? []
  if (name === undefined) return null
  // A text such as `$uperSecret1` may be a real password, which must not reach the log
  return conventionalName.test(name) ? name : 'NAME'
}

/** @param warnings further warnings, which the caller has found. */
export const variableUseOf = (reader: Reader, warnings: readonly string[]): VariableUse => ({
  warnings: [...otherSyntaxWarnings(reader), ...warnings],
  secretNames: Array.from(reader.secrets.keys()).flatMap((node) => node.variables ?? []),
})

/** The paths of the secrets that come from no variable. */
export const writtenSecretPaths = (reader: Reader): string[] =>
  Array.from(reader.secrets).flatMap(([{ text, variables = [] }, path]) =>
    text === '' || variables.length > 0 ? [] : [path],
  )
