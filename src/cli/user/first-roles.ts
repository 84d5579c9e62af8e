// The steps that only the first users need, so that nothing stops working which should not:
//
//   no password ──▶ passwords, a login for the server itself, and an access file that lets senders stay anonymous
//   passwords   ──▶ an access file in which the existing users keep all rights
//
// An embedded Alertmanager or Pushgateway that does not share the server's passwords stays as it is. Otherwise the
// access file would lock out its senders, and a grant for them would open the server's own address too.
import { join } from 'node:path'
import { isLoopback } from '../../core/model/net/address.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { FileChange } from '../../core/ports/node/replace-files.ts'
import { readYamlData } from '../../core/yaml/text-edit.ts'
import { embeddedParts, sharesWebConfig, type EmbeddedPart } from '../../server/embedded-listeners.ts'
import { isPrivate } from '../init/loopback.ts'
import {
  clientFileName,
  decodeSecret,
  hashPassword,
  randomPassword,
  selfScrapeCredentials,
  selfScrapeLogin,
  selfScrapePasswordFile,
  selfScrapeRemark,
  selfScrapeUser,
  webFileName,
} from '../init/password.ts'
import { parseServiceFlags } from '../join/service-flags.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { Draft } from './draft.ts'
import { flagValueFor, permissionsOf, readIfPresent, type Installation } from './installation.ts'
import { accessFileName, type Logins } from './logins.ts'
import { findOwnScrapes, withOwnLogin } from './own-scrapes.ts'
import type { Role } from './roles.ts'

/** What a command changes besides the web configuration and the access file. `notes` are printed afterwards. */
export type Preparation = Readonly<{
  addedFlags: readonly string[]
  newFiles: readonly FileChange[]
  drafts: readonly Draft[]
  notes: readonly string[]
}>

export const noPreparation: Preparation = { addedFlags: [], newFiles: [], drafts: [], notes: [] }

const partNames = { alertmanager: 'Alertmanager', pushgateway: 'Pushgateway' } as const

/** Edits `logins` too. @param name the user who is about to get the role. */
export async function prepareFor(
  name: string,
  role: Role,
  logins: Logins,
  installation: Installation,
  io: ToolIo,
): Promise<Preparation> {
  const isOpen = !logins.hasAccessFile && logins.users.length === 0
  const createsAccessFile = !logins.hasAccessFile && (isOpen || role !== 'admin')
  // A user of single sign-on needs no web configuration
  const createsWebFile = !logins.hasWebFile && logins.web.isEdited
  if (createsAccessFile) refuseUnused(logins.access, 'web.access.file', installation)
  if (createsWebFile) refuseUnused(logins.web, 'web.config.file', installation)

  const addedFlags = createsWebFile ? webFlags(installation) : []
  const notes: string[] = []
  const flags = parseServiceFlags([...installation.args, ...addedFlags])
  if (createsAccessFile) {
    addedFlags.push(`--web.access.file=${flagValueFor(installation, accessFileName)}`)
    const separateParts = embeddedParts(flags).filter(
      (part) => !sharesWebConfig(part, flags, installation.workingDirectory),
    )
    if (separateParts.length > 0) addedFlags.push('--web.access.except-separate-listeners')
    for (const part of separateParts) notes.push(separateNote(part, flags))

    const otherUsers = logins.users.filter((user) => user !== name)
    for (const user of otherUsers) logins.setRole(user, 'admin', user === selfScrapeUser ? ownRemark : '')
    const people = otherUsers.filter((user) => user !== selfScrapeUser)
    if (people.length > 0) notes.push(`These users keep all rights: ${people.join(', ')}.`)
    if (isOpen) notes.push(allowSenders(logins, flags))
  }

  // An interrupted first command may have written the grant, but not yet the password
  const lacksOwnPassword = logins.users.length === 0 && logins.grantsOf(selfScrapeUser).length > 0
  if (!isOpen && !lacksOwnPassword) return { ...noPreparation, addedFlags, notes }

  const ownLogin = await addOwnLogin(logins, flags, installation, io)
  return { ...ownLogin, addedFlags, notes: [...notes, ...ownLogin.notes] }
}

const ownRemark = "# the server's scrapes of itself, and its commands"

/** A file that the server has never read may say anything, so it is not put into force unasked. */
function refuseUnused({ path, before }: Draft, flag: string, { flagsFile }: Installation): void {
  if (before === null) return
  throw new PromhiveError(
    'BAD_REQUEST',
    `${path} exists, but the server does not use it. Move it away, or add this flag to ${flagsFile.path}:\n\n  --${flag}=${path}`,
  )
}

/** The Alertmanager gets the passwords too, because everybody could otherwise set silences there. */
function webFlags(installation: Installation): string[] {
  const { flags } = installation
  const value = flagValueFor(installation, webFileName)
  const protectsAlertmanager =
    embeddedParts(flags).includes('alertmanager') && flags['alertmanager.web.config.file'] === ''
  return [`--web.config.file=${value}`, ...(protectsAlertmanager ? [`--alertmanager.web.config.file=${value}`] : [])]
}

function separateNote(part: EmbeddedPart, flags: ServeFlags): string {
  const file = flags[`${part}.web.config.file`]
  const rule = file === '' ? 'it needs no password' : `${file} decides who may use it`
  return `Roles do not apply at the address of the ${partNames[part]}, so that its senders keep working: ${rule}.`
}

/** Keeps writes without a password possible, and returns a note about it. */
function allowSenders(logins: Logins, flags: ServeFlags): string {
  const readers = 'Programs that read, such as Grafana, now need a user too.'
  const receivesSamples = flags['web.enable-remote-write-receiver'] || flags['web.enable-otlp-receiver']
  // The right also allows sending alerts through the server's address, which must not reach further than before
  const alertsWereAsOpen =
    isPrivate(flags) || flags['web.enable-admin-api'] || !flags['alertmanager.web.listen-address'].every(isLoopback)
  if (!receivesSamples && !alertsWereAsOpen)
    return `${readers} Those that send alerts to the Alertmanager need a token with the right write.`

  logins.addGrant('{ everyone: true, may: [write] } # senders of samples and alerts that have no login')
  return `${readers} Samples and alerts can still be sent without one, until you delete the grant for everyone in ${logins.access.path}.`
}

/** The user as which the server scrapes itself, and as which commands on this machine reach it. */
async function addOwnLogin(
  logins: Logins,
  flags: ServeFlags,
  installation: Installation,
  io: ToolIo,
): Promise<Omit<Preparation, 'addedFlags'>> {
  const passwordPath = join(installation.directory, selfScrapePasswordFile)
  const storedPassword = readIfPresent(passwordPath)
  const password = storedPassword === null ? randomPassword() : decodeSecret(storedPassword)
  const permissions = permissionsOf(installation, { isSecret: true })
  const newFiles =
    storedPassword === null ? [{ path: passwordPath, before: null, text: `${password}\n`, permissions }] : []
  logins.setHash(selfScrapeUser, hashPassword(password), selfScrapeRemark)
  logins.setRole(selfScrapeUser, 'admin', ownRemark)

  const client = new Draft(join(installation.directory, clientFileName), {
    header: '',
    permissions: permissionsOf(installation, { isSecret: false }),
  })
  const clientKeys = Object.keys(readYamlData(client.text).value ?? {})
  if (!clientKeys.includes('basic_auth') && !clientKeys.includes('authorization'))
    client.edit({ kind: 'set', path: ['basic_auth'], yaml: selfScrapeLogin() }, `add:\n  ${selfScrapeCredentials}`)

  const scrapes = await findOwnScrapes(installation, addressesWithPasswords(flags, installation), io)
  const notes = scrapes.probes
    .filter((url) => !/\/-\/(healthy|ready)$/.test(url))
    .map((url) => `The check of ${url} now gets status 401. Check /-/healthy instead, which needs no login.`)
  return { newFiles, drafts: [client, withOwnLogin(scrapes, installation)], notes }
}

/** The addresses at which the users of the server's web configuration log in. */
export function addressesWithPasswords(flags: ServeFlags, { workingDirectory }: Installation): string[] {
  const sharingParts = embeddedParts(flags).filter((part) => sharesWebConfig(part, flags, workingDirectory))
  return [...flags['web.listen-address'], ...sharingParts.flatMap((part) => flags[`${part}.web.listen-address`])]
}
