// The steps that only the first users need, so that nothing stops working which should not:
//
//   no password ──▶ the files that `init` writes with a password, and a grant for anonymous senders of samples
//   passwords   ──▶ an access file in which the existing users keep all rights. Up to 0.11, `init` wrote none
//
// An embedded Alertmanager or Pushgateway that does not share the server's passwords stays as it is. Otherwise the
// access file would lock out its senders, and a grant for them would open the server's own address too.
import { join } from 'node:path'
import { embeddedParts, type EmbeddedPart } from '../../config/inherited-flags.ts'
import { accessFileName, selfScrapePasswordFile, webFileName } from '../../config/init-layout.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { FileChange } from '../../core/ports/node/files/replace-files.ts'
import { readYamlData } from '../../core/yaml/text-edit.ts'
import { partNames, sharesWebConfig } from '../../server/embedded-listeners.ts'
import {
  clientFileName,
  decodeSecret,
  hashPassword,
  randomPassword,
  selfScrapeCredentials,
  selfScrapeLogin,
  selfScrapePurpose,
  selfScrapeRemark,
  selfScrapeUser,
} from '../init/password.ts'
import { flagName } from '../init/start-file.ts'
import { parseServiceFlags } from '../join/service-flags.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { refuseLostAlerts } from './alert-senders.ts'
import { Draft } from './draft.ts'
import { flagValueFor, permissionsOf, readIfPresent, type Installation } from '../init/installation.ts'
import type { Logins } from './logins.ts'
import { findOwnScrapes, refuseFailingChecks, withOwnLogin } from './own-scrapes.ts'
import type { Role } from './roles.ts'

/** What a command changes besides the web configuration and the access file. `notes` are printed afterwards. */
export type Preparation = Readonly<{
  addedFlags: readonly string[]
  newFiles: readonly FileChange[]
  drafts: readonly Draft[]
  notes: readonly string[]
}>

export const noPreparation: Preparation = { addedFlags: [], newFiles: [], drafts: [], notes: [] }

/** The user who is about to get a role. `anonymousAlerts` is undefined unless the command line has decided. */
type Request = Readonly<{ name: string; role: Role; anonymousAlerts?: boolean | undefined }>

/** Edits `logins` too. */
export async function prepareFor(
  { name, role, anonymousAlerts }: Request,
  logins: Logins,
  installation: Installation,
  io: ToolIo,
): Promise<Preparation> {
  const isOpen = !logins.hasAccessFile && logins.users.length === 0
  const createsAccessFile = !logins.hasAccessFile && (isOpen || role !== 'admin')
  // A user of single sign-on needs no web configuration
  const createsWebFile = !logins.hasWebFile && logins.web.isEdited
  if (!isOpen && anonymousAlerts === true)
    throw new PromhiveError(
      'BAD_REQUEST',
      '--anonymous-alerts is only for the first user. Grant the right write to everyone in the access file instead',
    )
  if (createsAccessFile) refuseUnused(logins.access, 'web.access.file', installation)
  if (createsWebFile) refuseUnused(logins.web, 'web.config.file', installation)

  const addedFlags = createsWebFile ? [`--web.config.file=${flagValueFor(installation, webFileName)}`] : []
  const notes: string[] = []
  const flags = parseServiceFlags([...installation.args, ...addedFlags])
  if (createsAccessFile) {
    addedFlags.push(`--web.access.file=${flagValueFor(installation, accessFileName)}`)
    const separateParts = embeddedParts(flags).filter(
      (part) => !sharesWebConfig(part, flags, installation.workingDirectory),
    )
    if (separateParts.length > 0)
      for (const flag of separatingFlags(separateParts, flags, installation)) addedFlags.push(flag)
    for (const part of separateParts) notes.push(separateNote(part, flags))

    const otherUsers = logins.users.filter((user) => user !== name)
    for (const user of otherUsers) logins.setRole(user, 'admin', user === selfScrapeUser ? ownRemark : '')
    const people = otherUsers.filter((user) => user !== selfScrapeUser)
    if (people.length > 0) notes.push(`These users keep all rights: ${people.join(', ')}.`)

    if (isOpen) {
      const sharingParts = embeddedParts(flags).filter((part) => !separateParts.includes(part))
      if (anonymousAlerts === undefined && sharingParts.includes('alertmanager'))
        await refuseLostAlerts(installation, logins.servesTls)
      for (const note of allowSenders(logins, flags, sharingParts, anonymousAlerts === true)) notes.push(note)
    }
  }

  // An interrupted first command may have written the grant, but not yet the password
  const lacksOwnPassword = logins.users.length === 0 && logins.grantsOf(selfScrapeUser).length > 0
  if (!isOpen && !lacksOwnPassword) return { ...noPreparation, addedFlags, notes }

  const ownLogin = await addOwnLogin(logins, flags, installation, io)
  return { ...ownLogin, addedFlags, notes }
}

const ownRemark = `# ${selfScrapePurpose}`

/** A file that the server has never read may say anything, so it is not put into force unasked. */
function refuseUnused({ path, before }: Draft, flag: string, { flagsFile }: Installation): void {
  if (before === null) return
  throw new PromhiveError(
    'BAD_REQUEST',
    `${path} exists, but the server does not use it. Move it away, or add this flag to ${flagsFile.path}:\n\n  --${flag}=${path}`,
  )
}

/** With the first of these flags, a part has the server's users only if a flag of its own says so. */
function separatingFlags(separateParts: readonly EmbeddedPart[], flags: ServeFlags, { args }: Installation): string[] {
  const inheritedNames = embeddedParts(flags)
    .filter((part) => !separateParts.includes(part))
    .map((part) => `${part}.web.config.file` as const)
    .filter((name) => !args.some((arg) => flagName(arg) === name))
  return ['--web.access.except-separate-listeners', ...inheritedNames.map((name) => `--${name}=${flags[name]}`)]
}

function separateNote(part: EmbeddedPart, flags: ServeFlags): string {
  const file = flags[`${part}.web.config.file`]
  const rule = file === '' ? 'it needs no password' : `${file} decides who may use it`
  return `Roles do not apply at the address of the ${partNames[part]}, so that its senders keep working: ${rule}.`
}

/**
 * Keeps samples without a login possible if the server takes any, because senders drop what is refused. Returns notes.
 * @param sharingParts the embedded parts that get the server's users.
 */
function allowSenders(
  logins: Logins,
  flags: ServeFlags,
  sharingParts: readonly EmbeddedPart[],
  allowsAlerts: boolean,
): string[] {
  const readers = 'Programs that read, such as Grafana, now need a user too.'
  const untilDeleted = `until you delete the grant for everyone in ${logins.access.path}.`
  if (allowsAlerts) {
    logins.addGrant('{ everyone: true, may: [write] } # senders of samples and alerts that have no login')
    return [readers, `Samples and alerts can still be sent without a login, ${untilDeleted}`]
  }

  const notes = [readers]
  if (sharingParts.includes('alertmanager')) notes.push('Those that send alerts need a token with the right write.')
  const receivesSamples =
    flags['web.enable-remote-write-receiver'] ||
    flags['web.enable-otlp-receiver'] ||
    sharingParts.includes('pushgateway')
  if (!receivesSamples) return notes

  logins.addGrant('{ everyone: true, may: [ingest] } # senders of samples that have no login')
  return [
    ...notes,
    `Samples can still be sent without a login, ${untilDeleted}`,
    'Before that, give each sender a user with --role=sender.',
  ]
}

/** The user as which the server scrapes itself, and as which commands on this machine reach it. */
async function addOwnLogin(
  logins: Logins,
  flags: ServeFlags,
  installation: Installation,
  io: ToolIo,
): Promise<Pick<Preparation, 'newFiles' | 'drafts'>> {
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
  refuseFailingChecks(scrapes)
  return { newFiles, drafts: [client, withOwnLogin(scrapes, installation)] }
}

/** The addresses at which the users of the server's web configuration log in. */
export function addressesWithPasswords(flags: ServeFlags, { workingDirectory }: Installation): string[] {
  const sharingParts = embeddedParts(flags).filter((part) => sharesWebConfig(part, flags, workingDirectory))
  return [...flags['web.listen-address'], ...sharingParts.flatMap((part) => flags[`${part}.web.listen-address`])]
}
