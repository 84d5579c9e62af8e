// The quoting of words in a systemd variable, such as the flags in ARGS="--flag=value …".
// systemd removes backslashes twice: when it reads the environment file, and when it splits a variable into words.

const escapedCharacter = /\\./
const doubleQuoted = /"(?:\\.|[^"\\])*"/
const singleQuoted = /'(?:\\.|[^'\\])*'/
/** A word ends at white space that is neither quoted nor escaped. */
const wordPattern = new RegExp(`(?:${escapedCharacter.source}|${doubleQuoted.source}|${singleQuoted.source}|\\S)+`, 'g')

/** The words of a variable's value. */
export function splitWords(value: string): string[] {
  return Array.from(value.matchAll(wordPattern), ([word]) => unquoted(word))
}

/** Splits NAME=value at its first equals sign. */
export function splitAssignment(assignment: string): [name: string, value: string] {
  const [name, value] = assignment.split(/=(.*)/s)
  return [name!, value!]
}

/** Where systemd splits a variable into words, a backslash escapes the next character, even within single quotes. */
function unquoted(word: string): string {
  // Replaces each quoted part by its content ($3), and keeps escaped characters ($1) for the next step
  const withoutQuotes = word.replace(/(\\.)|(["'])((?:\\.|[^\\])*?)\2/g, '$1$3')
  return withoutQuotes.replace(/\\(.)/g, '$1')
}

/** Escapes text that is to stand between double quotes in an environment file. */
export const escapeForFile = (text: string): string => text.replace(/["\\`$]/g, '\\$&')

/** Escapes a word so that `splitWords` returns it unchanged. */
const escapeWord = (word: string): string => word.replace(/[\s"'\\]/g, '\\$&')

/** The assignment of these words to ARGS, with one word on each line. */
export const argumentsText = (words: readonly string[]): string =>
  `ARGS="${words.map((word) => escapeForFile(escapeWord(word))).join(' \\\n  ')}"`
