// Reads a file of systemd's EnvironmentFile= as systemd does, so that a check sees the values that the service gets.
// The syntax only resembles a shell's, so this also reports the lines whose author probably meant something else.
// Source: systemd.exec(5), and the behaviour of systemd 252.
import { isUtf8 } from 'node:buffer'

/** `message` never contains a value. `isCorrupted`: the variable's value is almost certainly not the intended one. */
export type Mistake = Readonly<{ line: number; name: string; message: string; isCorrupted: boolean }>
export type EnvironmentFile = Readonly<{
  variables: ReadonlyMap<string, string>
  mistakes: readonly Mistake[]
  /** The first assignment that is not valid UTF-8. systemd then takes none of the file's variables. */
  undecodableLine?: number
}>

// In these patterns, `\\[^]?` is a backslash with the character after it, which may be a line end
const comment = /[#;](?:\\[^]?|[^\\\r\n])*/
/** A quote that is not closed extends to the end of the file. */
const quotedPart = /'[^']*'?|"(?:\\[^]?|[^"\\])*"?/g
/** Text without quoting, up to a line end that is not escaped. */
const barePart = /(?:\\[^]?|[^\\\r\n])*/
/** A value is any number of quoted parts, and then the rest of the line, in which quotes are ordinary characters. */
const assignment = `=[ \\t]*(?<quoted>(?:(?:${quotedPart.source})[ \\t]*)*)(?<bare>${barePart.source})`
/** Matches a comment, or a key with an optional assignment. The group `bare` is undefined without an assignment. */
const statements = new RegExp(`${comment.source}|(?<key>[^ \\t\\r\\n][^=\\r\\n]*)(?:${assignment})?`, 'g')

/** Also matches a statement that is only a byte order mark. */
const commentStart = /^\ufeff?([#;]|$)/
/** Finds a further line in a comment that is not a comment itself. */
const lineAfterComment = /\n[ \t]*[^#;\s]/
const variableName = /^[A-Za-z_]\w*$/

export function decodeEnvironmentFile(bytes: Uint8Array): EnvironmentFile {
  // `decodeText` would remove a byte order mark, which systemd does not
  const file = parseEnvironmentFile(Buffer.from(bytes).toString())

  // Find the first assignment with invalid bytes; comments may have any encoding. Latin-1 keeps each byte as it is
  const text = Buffer.from(bytes).toString('latin1')
  for (const { 0: statement, index, groups = {} } of text.matchAll(statements)) {
    const isAssignment = groups['bare'] !== undefined
    if (isAssignment && !isValidText(Buffer.from(statement, 'latin1')))
      return { ...file, undecodableLine: lineAt(text, index) }
  }
  return file
}

/** Besides malformed UTF-8, systemd rejects noncharacters such as U+FFFF. */
const isValidText = (bytes: Buffer): boolean => isUtf8(bytes) && !/\p{Noncharacter_Code_Point}/u.test(bytes.toString())

const lineAt = (text: string, index: number): number => text.slice(0, index).split('\n').length

export function parseEnvironmentFile(text: string): EnvironmentFile {
  const variables = new Map<string, string>()
  const mistakes: Mistake[] = []

  for (const { 0: statement, index, groups = {} } of text.matchAll(statements)) {
    const { key = '', quoted = '', bare } = groups
    const name = key.replace(/[ \t]+$/, '')
    const report = (message: string, { isCorrupted = false } = {}): void =>
      void mistakes.push({ line: lineAt(text, index), name, message, isCorrupted })

    if (commentStart.test(statement)) {
      if (lineAfterComment.test(statement))
        report('systemd before 254 ignores the line after a comment that ends in a backslash')
    } else if (name.startsWith('\ufeff')) {
      report('systemd ignores this line, because it begins with a byte order mark')
    } else if (bare === undefined || !variableName.test(name)) {
      report('systemd ignores this line. Write NAME=value, without `export`')
    } else {
      const quotedParts = quoted.match(quotedPart) ?? []
      variables.set(name, quotedParts.map(unquote).join('') + unescapeBare(bare))

      const corruption = findCorruption(quoted, bare)
      if (corruption !== null) report(`${name}: ${corruption}`, { isCorrupted: true })
      else if (/[ \t]#/.test(bare)) report(`${name}: systemd takes # and the text after it as part of the value`)
    }
  }
  return { variables, mistakes }
}

function unquote(part: string): string {
  if (part.startsWith("'")) return part.replaceAll("'", '')
  // Removes the quotes and continuations. A backslash before any other character stays
  return part.replace(/\\(["\\`$])|\\\n|\\$|"/g, '$1')
}

/** Removes continuations, escaping backslashes, and white space at the end. */
const unescapeBare = (bare: string): string => bare.replace(/\\[\r\n]|\\([^]?)|[ \t]+$/g, '$1')

/** Why systemd would read another value than the intended one, from a value's quoted parts and its rest; or null. */
function findCorruption(quoted: string, bare: string): string | null {
  const withoutEscapedBackslashes = (text: string): string => text.replaceAll('\\\\', '')

  if (quoted !== '' && bare.startsWith('#')) return 'systemd appends the comment to the value. Move it to its own line'
  if (withoutEscapedBackslashes(quoted + bare).includes('\\\r'))
    return 'systemd does not continue a line that ends in CRLF. Save the file with LF'
  if (/\\\w/.test(withoutEscapedBackslashes(bare)))
    return 'systemd removes a backslash outside of quotes. Write it twice'
  return null
}
