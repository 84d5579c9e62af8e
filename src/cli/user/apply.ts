// Writes the edits of a command, all or none, and puts them into force.
//
// A running server reads its web configuration at once, but learns of a new access file only when it restarts. Until
// then, a new password would allow everything. So the order is:
//
//   access file and flags ─▶ check ─▶ restart ─▶ password
import { readFileSync } from 'node:fs'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { replaceFiles, type FileChange } from '../../core/ports/node/files/replace-files.ts'
import { program, run } from '../init/service.ts'
import type { ChangeRecord } from '../share/record.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { Draft } from './draft.ts'
import type { Preparation } from './first-roles.ts'
import { flagsChange, type Installation } from '../init/installation.ts'
import type { Logins } from './logins.ts'
import type { RunningServer } from './running-server.ts'

export type Plan = Preparation &
  Readonly<{
    installation: Installation
    logins: Logins
    /** For the other nodes of a hive; null if there are none to share it with. */
    record: ChangeRecord | null
  }>

/** When the change takes effect. */
export type Effect = 'now' | 'after-restart' | 'next-start'

/** The files that the plan writes, each before those that refer to it. */
export function changesOf(plan: Plan): FileChange[] {
  const { installation, logins, addedFlags, newFiles, drafts, record } = plan
  const edited = (list: readonly Draft[]): FileChange[] =>
    list.filter(({ isEdited }) => isEdited).map((draft) => draft.change())
  const flags = addedFlags.length === 0 ? [] : [flagsChange(installation, addedFlags)]
  return [...newFiles, ...edited([...drafts, logins.access, logins.web]), ...flags, ...(record ? [record.write] : [])]
}

/** Throws, with the edits to make by hand, if a file is beyond what can be edited safely. */
export function checkPlan(plan: Plan): void {
  const { installation, logins, addedFlags, newFiles, drafts } = plan
  const allDrafts = [...drafts, logins.access, logins.web].filter(({ isEdited }) => isEdited)
  const failed = allDrafts.find(({ problem }) => problem !== null)
  if (failed === undefined) return logins.check()

  const stepsOf = (draft: Draft): string[] =>
    draft.before === null
      ? [`Create ${draft.path}:\n${indented(draft.text)}`]
      : [...new Set(draft.instructions)].map((instruction) => `In ${draft.path}, ${instruction}`)
  const flagSteps = [
    `In ${installation.flagsFile.path}, add these flags, and restart the server:\n${indented(addedFlags.join('\n'))}`,
  ]
  const passwordComesLast = logins.hasWebFile ? [logins.web] : []
  const steps = [
    ...newFiles.map(({ path, text }) => `Create ${path}, readable only by the server:\n${indented(text!)}`),
    ...allDrafts.filter((draft) => !passwordComesLast.includes(draft)).flatMap(stepsOf),
    ...(addedFlags.length > 0 ? flagSteps : []),
    ...passwordComesLast.flatMap(stepsOf),
  ]
  throw new PromhiveError(
    'BAD_REQUEST',
    [
      `cannot edit ${failed.path}: ${failed.problem}.\nNothing was changed. To do it by hand, in this order:`,
      ...steps,
    ].join('\n\n'),
  )
}

const indented = (text: string): string => text.trimEnd().replace(/^/gm, '  ')

/** Whether the server was started before its flags named the access file, as after a command that was killed. */
export const ignoresAccessFile = (logins: Logins, server: RunningServer | null): boolean =>
  logins.hasAccessFile && (server?.protection === 'none' || server?.protection === 'passwords')

/** Whether the running server must get new flags before the plan is in force. */
function needsRestart({ logins, addedFlags }: Plan, server: RunningServer): boolean {
  return addedFlags.length > 0 || ignoresAccessFile(logins, server)
}

/** Whether the running server would act on the edited web configuration before its restart. */
function readsPasswords({ logins }: Plan, { protection }: RunningServer): boolean {
  const ignoresUsers = protection === 'none' && logins.users.length > 0
  return logins.hasWebFile && logins.web.isEdited && !ignoresUsers
}

/** Throws if the plan needs a restart in its middle, which this command cannot perform. */
export function refuseUnsafe(plan: Plan, server: RunningServer | null): void {
  if (server?.restart !== null || !needsRestart(plan, server) || !readsPasswords(plan, server)) return
  throw new PromhiveError(
    'UNAVAILABLE',
    'A server is running without roles, and this command cannot restart it. Until a restart, it would give the new ' +
      `user all rights.\n${stopAdvice(plan.installation)}`,
  )
}

const stopAdvice = ({ isService }: Installation): string =>
  `Nothing was changed. Stop the server, run this command again, and start it${isService ? '' : ' with `promhive start`'}.`

const interruptions = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/**
 * A signal does not end this, because the files would then name users that the running server does not know of. If it
 * ends the check or the restart, which are other processes, the files are restored.
 * @param server null if it is stopped, or if the plan must not restart it.
 */
export async function applyPlan(plan: Plan, server: RunningServer | null, io: ToolIo): Promise<Effect> {
  const explain = (): void => io.printError('This command ends when its change is in force, or undone.')
  for (const signal of interruptions) process.on(signal, explain)
  try {
    return await writeAndRestart(plan, server, io)
  } finally {
    for (const signal of interruptions) process.off(signal, explain)
  }
}

async function writeAndRestart(plan: Plan, server: RunningServer | null, io: ToolIo): Promise<Effect> {
  const changes = changesOf(plan)
  // The next start must not fail, whether because of these changes or of an earlier mistake in another file
  const check = (): void => checkWholeServer(plan)
  if (server === null || !needsRestart(plan, server)) {
    replaceFiles(changes, plan.addedFlags.length > 0 ? check : undefined)
    return server === null && plan.addedFlags.length > 0 ? 'next-start' : 'now'
  }
  if (server.restart === null) {
    replaceFiles(changes, check)
    return 'after-restart'
  }

  // The record comes last too, because other nodes must not take a change that may yet be undone
  const latePaths = [readsPasswords(plan, server) ? plan.logins.web.path : null, plan.record?.write.path]
  const late = changes.filter(({ path }) => latePaths.includes(path))
  const early = changes.filter((change) => !late.includes(change))
  replaceFiles(early, check)
  const undo = early.map(inverseOf).reverse()

  io.print('Restarting the server, which needs new flags for this. Later changes need no restart.')
  io.flush()
  try {
    await server.restart().catch((thrown: unknown) => {
      throw new PromhiveError(
        'UNAVAILABLE',
        `cannot restart the server: ${messageOf(thrown)}\n${stopAdvice(plan.installation)}`,
        {},
        thrown,
      )
    })
    replaceFiles(late)
  } catch (thrown) {
    replaceFiles(undo)
    // The server may have stopped, or may run with the flags that are now undone
    await server.restart().catch(() => {})
    throw thrown
  }
  return 'now'
}

/** The change that restores a file which has just been written. */
function inverseOf({ path, before }: FileChange): FileChange {
  return { path, before: readFileSync(path), text: before === null ? null : decodeText(before) }
}

/** For the service, this runs as its user, and so also finds a file that it may not read. */
function checkWholeServer({ installation: { isService, workingDirectory, args }, addedFlags }: Plan): void {
  const flags = isService ? [] : ['--', ...args, ...addedFlags]
  try {
    run([...program, 'tool', 'check', 'service', ...flags], { cwd: workingDirectory })
  } catch (thrown) {
    const output = messageOf(thrown)
      .replace(/^cannot run .*?: /, '')
      .replace(/^.* SUCCESS\n/gm, '')
    throw new PromhiveError(
      'CONFIG_INVALID',
      `The server could not start with its files:\n${output}\nNothing was changed.`,
      {},
      thrown,
    )
  }
}
