// Reads the login and the headers of a check. They come from files or the terminal, because the history of a shell and
// the list of processes show a command's arguments.
import { noSetting } from '../../../protocols/http/targets/target-settings.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { isHeader } from '../../ingest/checks/secrets.ts'
import { terminalDialog } from '../init/dialog.ts'
import { decodeSecret } from '../init/password.ts'
import { oneLine } from '../tool/terminal-text.ts'
import type { ToolIo } from '../tool/tool-io.ts'

export type LoginFlags = Readonly<{
  user?: string | undefined
  passwordFile?: string | undefined
  headersFile?: string | undefined
}>

const refusal = (message: string): Error => new PromhiveError('BAD_REQUEST', message)

/** The headers by their names in lower case; null without any of the flags. */
export async function readLogin(flags: LoginFlags, io: ToolIo): Promise<Record<string, string> | null> {
  const { user, passwordFile, headersFile } = flags
  if (user === undefined && passwordFile !== undefined) throw refusal('cannot use --password-file without --user')
  const headers = headersFile === undefined ? null : readHeaders(headersFile, io)
  if (user === undefined) return headers
  if (user === noSetting && passwordFile === undefined) return headers ?? {}

  if (user === '' || user.includes(':')) throw refusal('cannot use this --user: give only a name, without a colon')
  if (headers?.['authorization'] !== undefined) throw refusal(`cannot use --user: ${headersFile} has Authorization`)
  const password = passwordFile === undefined ? await askPassword(user, io) : decodeSecret(io.readFile(passwordFile))
  return { ...headers, authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` }
}

function readHeaders(path: string, io: ToolIo): Record<string, string> {
  const headers = new Map<string, string>()
  for (const [index, line] of decodeText(io.readFile(path)).split('\n').entries()) {
    if (line.trim() === '') continue
    const [, name = '', value = ''] = /^([^:]*):\s*(.+)$/s.exec(line.trim()) ?? []
    const where = `line ${index + 1} of ${path}`
    if (!isHeader(name, value)) throw refusal(`cannot use ${where}: write "Name: value"`)
    if (headers.has(name.toLowerCase())) throw refusal(`cannot use ${where}: it repeats a header`)
    headers.set(name.toLowerCase(), value)
  }
  if (headers.size === 0) throw refusal(`cannot use ${path}: it has no headers`)
  return Object.fromEntries(headers)
}

async function askPassword(user: string, io: ToolIo): Promise<string> {
  const withoutAnswer = 'Nothing was added. In a script, give --password-file'
  const dialog = terminalDialog(process.stdout, () => io.flush(), withoutAnswer)
  try {
    return await dialog.askSecret(`Password of ${oneLine(user)}`)
  } finally {
    dialog.close()
  }
}
