// Passwords of the web configuration, for `promhive init` and `promhive tool hash-password`.
// The server scrapes itself as a second user with a random password. So a person's password is stored only as a hash,
// and can be changed without breaking the scrapes.
import { hashSync, truncates } from 'bcryptjs'
import { randomBytes } from 'node:crypto'
import { PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { terminalDialog, type Dialog } from './dialog.ts'
import type { NewFile } from './new-files.ts'

export const adminUser = 'admin'
const ownUser = 'promhive'
const ownPasswordFile = 'promhive.password'
export const ownCredentials = `basic_auth: { username: ${ownUser}, password_file: ${ownPasswordFile} }`

const bcryptCost = 10

/** The text of a file without the line ends after it. */
export const secretIn = (bytes: Uint8Array): string => decodeText(bytes).replace(/[\r\n]+$/, '')

function problemOf(password: string): string | null {
  if (password === '') return 'The password is empty.'
  if (/[\r\n]/.test(password)) return 'The password has several lines.'
  return truncates(password) ? 'The password is longer than 72 bytes, which is the limit of bcrypt.' : null
}

export function checkedPassword(password: string): string {
  const problem = problemOf(password)
  if (problem !== null) throw new PromhiveError('BAD_REQUEST', problem)
  return password
}

export async function askForPassword(
  question: string,
  dialog: Dialog,
  io: Pick<ToolIo, 'printError'>,
): Promise<string> {
  for (;;) {
    const password = await dialog.askSecret(question)
    const problem =
      problemOf(password) ?? ((await dialog.askSecret('Repeat it')) === password ? null : 'The passwords differ.')
    if (problem === null) return password
    io.printError(problem)
  }
}

export function passwordFiles(password: string): NewFile[] {
  const ownPassword = randomBytes(24).toString('base64url')
  const users = `# Who may use the server. Changes apply at once. To make a hash: promhive tool hash-password
basic_auth_users:
  ${adminUser}: ${hashSync(password, bcryptCost)}
  ${ownUser}: ${hashSync(ownPassword, bcryptCost)} # the server scrapes itself as this user
`
  return [
    { path: 'web.yml', purpose: 'users and the hashes of their passwords', text: users, isSecret: true },
    { path: ownPasswordFile, purpose: 'a random password for self-scrapes', text: `${ownPassword}\n`, isSecret: true },
    { path: 'client.yml', purpose: 'for --http.config.file of the tools', text: `${ownCredentials}\n` },
  ]
}

/** Prints only the hash to standard output, so that a script can capture it. */
export async function printHash(io: ToolIo): Promise<ExitCode> {
  const dialog = terminalDialog(process.stderr, () => io.flush(), 'No password was given.')
  try {
    const password = process.stdin.isTTY
      ? await askForPassword('Password', dialog, io)
      : checkedPassword(secretIn(await io.readStdin()))
    io.print(hashSync(password, bcryptCost))
    return exitCodes.success
  } finally {
    dialog.close()
  }
}
