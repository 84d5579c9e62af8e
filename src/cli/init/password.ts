// Passwords of the web configuration, for `promhive init`, `promhive user` and `promhive tool hash-password`.
// The server scrapes itself as a second user with a random password. So a person's password is stored only as a hash,
// and can be changed without breaking the scrapes.
import { hashSync, truncates } from 'bcryptjs'
import { randomBytes } from 'node:crypto'
import { accessFileName, selfScrapePasswordFile, webFileName } from '../../config/init-layout.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { terminalDialog, type Dialog } from './dialog.ts'
import type { NewFile } from './new-files.ts'

export const adminUser = 'admin'
export const selfScrapeUser = 'promhive'
export const clientFileName = 'client.yml'
export const webFileHeader =
  '# Who may use the server. Changes apply at once. To add a user: promhive user add NAME --role=viewer\n'
export const selfScrapeRemark = '# the server scrapes itself as this user'
export const accessFileHeader =
  '# What each user may do. Changes apply at once. To change a role: promhive user role NAME viewer|operator|sender|admin\n'
export const selfScrapePurpose = "the server's scrapes of itself, and its commands"

/** The value of `basic_auth`. @param passwordFile as YAML. */
export const selfScrapeLogin = (passwordFile = selfScrapePasswordFile): string =>
  `{ username: ${selfScrapeUser}, password_file: ${passwordFile} }`
export const selfScrapeCredentials = `basic_auth: ${selfScrapeLogin()}`

const bcryptCost = 10

export const hashPassword = (password: string): string => hashSync(password, bcryptCost)
export const randomPassword = (): string => randomBytes(24).toString('base64url')

/** The text of a file without the line ends after it. */
export const decodeSecret = (bytes: Uint8Array): string => decodeText(bytes).replace(/[\r\n]+$/, '')

function passwordProblem(password: string): string | null {
  if (password === '') return 'The password is empty.'
  if (/[\r\n]/.test(password)) return 'The password has several lines.'
  return truncates(password) ? 'The password is longer than 72 bytes, which is the limit of bcrypt.' : null
}

export function checkedPassword(password: string): string {
  const problem = passwordProblem(password)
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
    const problem = passwordProblem(password)
    if (problem !== null) {
      io.printError(problem)
      continue
    }

    const repetition = await dialog.askSecret('Repeat it')
    if (repetition === password) return password
    io.printError('The passwords differ.')
  }
}

/** The same files as the first `promhive user add` writes. */
export function passwordFiles(password: string): NewFile[] {
  const selfScrapePassword = randomPassword()
  const webConfig = `${webFileHeader}basic_auth_users:
  ${adminUser}: ${hashPassword(password)}
  ${selfScrapeUser}: ${hashPassword(selfScrapePassword)} ${selfScrapeRemark}
`
  const accessConfig = `${accessFileHeader}grants:
  - { users: [${selfScrapeUser}], may: [admin] } # ${selfScrapePurpose}
  - { users: [${adminUser}], may: [admin] }
`
  return [
    { path: webFileName, purpose: 'users and the hashes of their passwords', text: webConfig, isSecret: true },
    { path: accessFileName, purpose: 'what each user may do', text: accessConfig, isSecret: true },
    {
      path: selfScrapePasswordFile,
      purpose: 'a random password for self-scrapes',
      text: `${selfScrapePassword}\n`,
      isSecret: true,
    },
    { path: clientFileName, purpose: 'for --http.config.file of the tools', text: `${selfScrapeCredentials}\n` },
  ]
}

/** Prints only the hash to standard output, so that a script can capture it. */
export async function printHash(io: ToolIo): Promise<ExitCode> {
  const dialog = terminalDialog(process.stderr, () => io.flush(), 'No password was given.')
  try {
    const password = process.stdin.isTTY
      ? await askForPassword('Password', dialog, io)
      : checkedPassword(decodeSecret(await io.readStdin()))
    io.print(hashPassword(password))
    return exitCodes.success
  } finally {
    dialog.close()
  }
}
