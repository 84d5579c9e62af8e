// `promhive user`: adds, lists, changes and removes the people who may log in, by editing the server's ordinary files.
import { PromhiveError } from '../../core/base/errors.ts'
import { serviceSecretFile } from '../../config/init-layout.ts'
import { isInHive } from '../../server/prometheus/settings.ts'
import { ignoreAlso } from '../git/ignore-file.ts'
import { terminalDialog } from '../init/dialog.ts'
import {
  askForPassword,
  checkedPassword,
  decodeSecret,
  hashPassword,
  selfScrapePurpose,
  selfScrapeUser,
} from '../init/password.ts'
import { isReadableByAll, recordUser } from '../share/record.ts'
import { newToken } from '../tool/access.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { sleep, type ToolIo } from '../tool/tool-io.ts'
import { checkEveryMs as accessFileDelayMs } from '../../web/login/access-file.ts'
import { applyPlan, changesOf, checkPlan, ignoresAccessFile, refuseUnsafe, type Effect, type Plan } from './apply.ts'
import { addressesWithPasswords, noPreparation, prepareFor } from './first-roles.ts'
import { findOwnInstallation, type Installation } from '../init/installation.ts'
import { Logins } from './logins.ts'
import { findOwnScrapes } from './own-scrapes.ts'
import { describeGrants, type Role } from './roles.ts'
import { findRunningServer } from './running-server.ts'

export type UserFlags = Readonly<{
  directory?: string
  passwordFile?: string
  token?: boolean
  anonymousAlerts?: boolean
}>

/** A colon would end the name in basic authentication. */
const namePattern = /^[\p{L}\p{N}][\p{L}\p{N}_.@+-]{0,99}$/u

const refusal = (message: string): Error => new PromhiveError('BAD_REQUEST', message)

type Opened = Pick<Plan, 'installation' | 'logins'>

function open({ directory }: UserFlags, io: ToolIo): Opened {
  const installation = findOwnInstallation(directory, io)
  return { installation, logins: new Logins(installation) }
}

export async function addUser(name: string, flags: UserFlags & Readonly<{ role: Role }>, io: ToolIo): Promise<void> {
  const { installation, logins } = open(flags, io)
  const { role } = flags
  if (!namePattern.test(name))
    throw refusal(
      `cannot name a user ${JSON.stringify(name)}: use up to 100 letters, digits and the characters _ . @ + -`,
    )
  refuseOwnUser(name, 'add')
  if (logins.isToken(name))
    throw refusal(`cannot add ${name}: this token exists. To replace it: promhive user password ${name}`)
  if (flags.token === true) return addToken(name, role, { installation, logins }, io)

  // If the first command was killed before its restart, the server is still open, and repeating the command finishes it
  const isUnfinished =
    logins.hasAccessFile && (await findRunningServer(installation, logins.servesTls))?.protection === 'none'
  if (logins.users.includes(name) && !isUnfinished)
    throw refusal(`cannot add ${name}: this user exists. To change it: promhive user password, or promhive user role`)

  const formerRights = logins.grantsOf(name).length > 0 ? logins.describeRights(name) : role
  if (role !== 'admin' && logins.grantsOf(name).length > 0 && logins.hasIdentityProvider())
    refuseLastAdmin(name, 'change', logins)
  const lacksAdmin = role !== 'admin' && !logins.hasAdminBesides(name)

  ignoreAlso(installation.directory, [flags.passwordFile])
  const password = await setPassword(name, logins, flags, io)
  const anonymousAlerts = isUnfinished ? undefined : flags.anonymousAlerts
  const preparation = await prepareFor({ name, role, anonymousAlerts }, logins, installation, io)
  if (logins.hasAccessFile || logins.access.isEdited || role !== 'admin') logins.setRole(name, role)

  const record = recordUser(installation, { kind: 'add', name, role, ...password })
  await carryOut(
    { ...preparation, installation, logins, record },
    `Added ${name} as ${role}.`,
    { mayRestart: true },
    io,
  )
  if (formerRights !== role)
    io.print(`This replaces the rights that the access file had for ${name}: ${oneLine(formerRights)}.`)
  if (lacksAdmin)
    io.print(`Nobody can log in as an administrator yet: ${commandOf(installation)} add NAME --role=admin`)
}

async function addToken(name: string, role: Role, opened: Opened, io: ToolIo): Promise<void> {
  const { installation, logins } = opened
  if (!logins.hasAccessFile)
    throw refusal(
      `cannot add a token: this server has no roles yet. First add a person, such as with: ${commandOf(installation)} add NAME --role=operator`,
    )
  if (logins.names().includes(name)) throw refusal(`cannot add a token named ${name}: a user has this name`)

  const { token, sha256 } = newToken(name)
  logins.setToken(name, sha256)
  logins.setRole(name, role)
  const record = recordUser(installation, { kind: 'add', name, role, hash: sha256, isSecret: false })
  await carryOutWithToken({ ...noPreparation, ...opened, record }, `Added ${name} as ${role}.`, token, io)
}

async function replaceToken(name: string, opened: Opened, io: ToolIo): Promise<void> {
  const { token, sha256 } = newToken(name)
  opened.logins.setToken(name, sha256)
  const record = recordUser(opened.installation, { kind: 'password', name, hash: sha256, isSecret: false })
  const outcome = `Replaced the token of ${name}. The old one no longer works.`
  await carryOutWithToken({ ...noPreparation, ...opened, record }, outcome, token, io)
}

/** Only the token goes to standard output, so that it can be redirected to a file. */
async function carryOutWithToken(plan: Plan, outcome: string, token: string, io: ToolIo): Promise<void> {
  const onApplied = (): void => io.print(token)
  const reporting = { ...io, print: (line: string) => io.printError(line) }
  await carryOut(plan, `${outcome} The token is shown only now.`, { mayRestart: false, onApplied }, reporting)
}

export async function changeRole(name: string, role: Role, flags: UserFlags, io: ToolIo): Promise<void> {
  const { installation, logins } = open(flags, io)
  refuseOwnUser(name, 'change')
  // Somebody who logs in by single sign-on or a proxy has no password here, and so may be new
  if (!logins.hasIdentityProvider() || !namePattern.test(name)) refuseUnknown(name, allNames(logins), 'change')
  if (logins.describeRights(name) === role) {
    io.print(`${oneLine(name)} is already ${role}.`)
    return warnOfPendingRestart({ installation, logins }, io)
  }
  if (role !== 'admin') refuseLastAdmin(name, 'change', logins)

  const preparation = await prepareFor({ name, role }, logins, installation, io)
  logins.setRole(name, role)
  const record = recordUser(installation, { kind: 'role', name, role })
  await carryOut({ ...preparation, installation, logins, record }, `${name} is now ${role}.`, { mayRestart: true }, io)
}

export async function changePassword(name: string, flags: UserFlags, io: ToolIo): Promise<void> {
  const { installation, logins } = open(flags, io)
  const verb = 'change the password of'
  refuseOwnUser(name, verb)
  if (logins.isToken(name)) {
    if (flags.passwordFile !== undefined)
      throw refusal(`cannot ${verb} ${name}: it is a token. Leave out --password-file`)
    return replaceToken(name, { installation, logins }, io)
  }
  refuseUnknown(name, logins.users, verb)
  await refuseScraper(name, verb, installation, io)

  ignoreAlso(installation.directory, [flags.passwordFile])
  const password = await setPassword(name, logins, flags, io)
  const record = recordUser(installation, { kind: 'password', name, ...password })
  const outcome = `Changed the password of ${name}. The old one no longer works.`
  await carryOut({ ...noPreparation, installation, logins, record }, outcome, { mayRestart: false }, io)
}

export async function removeUser(name: string, flags: UserFlags, io: ToolIo): Promise<void> {
  const { installation, logins } = open(flags, io)
  refuseOwnUser(name, 'remove')
  refuseUnknown(name, allNames(logins), 'remove')
  refuseLastAdmin(name, 'remove', logins)
  await refuseScraper(name, 'remove', installation, io)

  const mayUseProvider = logins.hasIdentityProvider() && !logins.isToken(name)
  logins.remove(name)
  const notes = mayUseProvider
    ? [
        `If ${name} also logs in by single sign-on or a proxy, the rights of their groups remain until you remove them there.`,
      ]
    : []
  const record = recordUser(installation, { kind: 'remove', name })
  await carryOut(
    { ...noPreparation, notes, installation, logins, record },
    `Removed ${name}.`,
    { mayRestart: false },
    io,
  )
}

export async function listUsers(flags: UserFlags, io: ToolIo): Promise<void> {
  const { installation, logins } = open(flags, io)
  if (!logins.hasAccessFile && logins.users.length === 0) {
    io.print(
      `There are no users, so everybody may do everything. To change that: ${commandOf(installation)} add NAME --role=admin`,
    )
    return
  }

  const remarkOf = (name: string): string => {
    if (name === selfScrapeUser) return selfScrapePurpose
    if (logins.isToken(name)) return 'a token'
    return logins.users.includes(name) ? '' : 'has no password here'
  }
  const rows = allNames(logins).map(
    (name) => [oneLine(name), oneLine(logins.describeRights(name)), remarkOf(name)] as const,
  )
  const everyone = logins.grantsOfEveryone()
  if (everyone.length > 0) rows.push(['(everyone)', oneLine(describeGrants(everyone)), 'also without a login'])

  const table = [['USER', 'ROLE', ''] as const, ...rows]
  const widthOf = (column: 0 | 1): number => table.reduce((width, row) => Math.max(width, row[column].length), 0)
  const nameWidth = widthOf(0)
  const roleWidth = widthOf(1)
  for (const [name, role, remark] of table)
    io.print(`${name.padEnd(nameWidth)}  ${role.padEnd(roleWidth)}  ${remark}`.trimEnd())
  await warnOfPendingRestart({ installation, logins }, io)
}

async function warnOfPendingRestart({ installation, logins }: Opened, io: ToolIo): Promise<void> {
  if (!ignoresAccessFile(logins, await findRunningServer(installation, logins.servesTls))) return
  io.printError(
    `Warning: these users and roles are not in force. Restart the server with the flags in ${installation.flagsFile.path}.`,
  )
}

const allNames = (logins: Logins): string[] => [...logins.names(), ...logins.tokenNames()]

const commandOf = ({ isService }: Installation): string => `${isService ? 'sudo ' : ''}promhive user`

function refuseOwnUser(name: string, verb: string): void {
  if (name === selfScrapeUser)
    throw refusal(`cannot ${verb} ${name}: the server scrapes itself as this user, and its commands log in with it`)
}

function refuseUnknown(name: string, names: readonly string[], verb: string): void {
  if (!names.includes(name))
    throw new PromhiveError(
      'NOT_FOUND',
      `cannot ${verb} ${JSON.stringify(name)}: no such user has a login here. See promhive user list`,
    )
}

function refuseLastAdmin(name: string, verb: string, logins: Logins): void {
  const canLogIn = logins.users.includes(name) || (logins.hasIdentityProvider() && !logins.isToken(name))
  if (canLogIn && logins.isAdmin(name) && !logins.hasAdminBesides(name))
    throw refusal(
      `cannot ${verb} ${name}: this is the last administrator. Add another one first: promhive user add NAME --role=admin`,
    )
}

async function refuseScraper(name: string, verb: string, installation: Installation, io: ToolIo): Promise<void> {
  const addresses = addressesWithPasswords(installation.flags, installation)
  // A mistake in prometheus.yml must not keep anybody from revoking a password
  const scrapes = await findOwnScrapes(installation, addresses, io).catch(() => null)
  const job = scrapes?.jobs.find(({ user }) => user === name)
  if (job !== undefined)
    throw refusal(
      `cannot ${verb} ${name}: the job ${job.name} scrapes this server as that user. Add a viewer for it first, and name that in ${scrapes!.configFile}`,
    )
}

/** Returns what the other nodes of a hive need for the same password. */
async function setPassword(
  name: string,
  logins: Logins,
  flags: UserFlags,
  io: ToolIo,
): Promise<Readonly<{ hash: string; isSecret: boolean }>> {
  const hash = hashPassword(await readPassword(name, flags, io))
  logins.setHash(name, hash)
  return { hash, isSecret: logins.web.before === null || !isReadableByAll(logins.web.path) }
}

async function readPassword(name: string, { passwordFile }: UserFlags, io: ToolIo): Promise<string> {
  if (passwordFile !== undefined) return checkedPassword(decodeSecret(io.readFile(passwordFile)))

  const dialog = terminalDialog(
    process.stdout,
    () => io.flush(),
    'Nothing was changed. In a script, give --password-file',
  )
  try {
    return await askForPassword(`Password for ${oneLine(name)}`, dialog, io)
  } finally {
    dialog.close()
  }
}

async function carryOut(
  plan: Plan,
  outcome: string,
  { mayRestart, onApplied }: Readonly<{ mayRestart: boolean; onApplied?: () => void }>,
  io: ToolIo,
): Promise<void> {
  const { installation, logins, notes, record, addedFlags } = plan
  checkPlan(plan)
  const server = mayRestart ? await findRunningServer(installation, logins.servesTls) : null
  refuseUnsafe(plan, server)

  const paths = changesOf(plan).map(({ path }) => path)
  const effect = await applyPlan(plan, server, io)
  // What follows this command in a script can then rely on the new rights
  if (logins.hasAccessFile && logins.access.isEdited) await sleep(accessFileDelayMs)
  onApplied?.()

  const lines = [outcome, `Wrote ${paths.join(', ')}.`, ...notes, ...effectLines(effect, plan)]
  for (const line of lines) io.print(oneLine(line))
  if (!mayRestart) await warnOfPendingRestart(plan, io)

  // New flags need a restart of each node, and these must not coincide
  if (record === null || addedFlags.length > 0) {
    for (const line of await hiveLines(plan)) io.print(oneLine(line))
  } else {
    const { announce } = await import('../join/announce-change.ts')
    await announce(installation, record.changes, io)
  }
}

function effectLines(effect: Effect, { installation: { isService, flagsFile } }: Plan): string[] {
  if (effect === 'now') return []
  const when =
    effect === 'after-restart'
      ? 'Restart the server: until then, it works as before.'
      : 'This applies when the server starts.'
  if (isService) return [`${when} It must get the new flags in ${flagsFile.path}.`]
  if (flagsFile.bytes !== null) return [`${when} Start it with: promhive start`]
  return [
    `${when} From now on, start it with \`promhive start\`: the command at the top of prometheus.yml would ignore the roles.`,
  ]
}

async function hiveLines({ installation: { isService, flags }, addedFlags }: Plan): Promise<string[]> {
  if (!isInHive(flags)) return []
  const opening = 'The other nodes of the hive still have the old users and rights. On each of them, one at a time'
  const newFlags = addedFlags.join(' ')
  if (isService && flags['cluster.secret-file'] === serviceSecretFile) {
    const { nodeOptionsOf } = await import('../../server/hive/managed/node-options.ts')
    const pull = [`${opening}:`, `  sudo promhive cluster pull ${nodeOptionsOf(flags).name}`]
    if (addedFlags.length === 0) return pull
    return [
      ...pull,
      `That also adds the flags ${newFlags} and restarts the node. Upgrade a node with 0.10 or earlier first: without these flags, it gives every user all rights.`,
    ]
  }
  if (addedFlags.length === 0) return [`${opening}, copy the files above. No restart is needed.`]
  return [`${opening}: stop it, copy the files above except that of the flags, and start it with ${newFlags}`]
}
