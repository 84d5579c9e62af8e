// `promhive notify add --heartbeat`: gives a server the rule, the route and the receiver of a heartbeat, or a new URL.
import { existsSync } from 'node:fs'
import { heartbeatReceivers } from '../../alerting/alertmanager/routing/heartbeat.ts'
import { Route } from '../../alerting/alertmanager/routing/route.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { heartbeatAlertName } from '../../core/model/alerts/heartbeat.ts'
import { printDuration } from '../../core/model/duration.ts'
import { labelsFromObject, type Labels } from '../../core/model/labels.ts'
import { printProblems } from '../init/destination-test.ts'
import { decodeSecret } from '../init/password.ts'
import { proxyOf } from '../init/proxy.ts'
import { heartbeatRules } from '../init/starter-rules.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import { oneLine } from '../tool/terminal-text.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { AddFlags } from './add.ts'
import { channelsOf } from './channels.ts'
import { heartbeatEdits } from './heartbeat-edits.ts'
import { planHeartbeatRule, writeRuleFiles, type HeartbeatRule } from './heartbeat-rule.ts'
import { ServerFile } from './server-file.ts'
import type { Version } from './version.ts'

export async function addHeartbeat(url: string, flags: AddFlags, io: ToolIo): Promise<ExitCode> {
  const file = new ServerFile(flags.directory, io)
  file.ignoreInGit([flags['proxy.passwordFile']])
  const context = file.filesContext()
  // A separate Alertmanager has no rules
  const rule = existsSync(context.configFile) ? planHeartbeatRule(context) : null
  const alert = rule?.alert ?? labelsFromObject({ alertname: heartbeatAlertName })

  const proxy = proxyOf(flags, (path) => decodeSecret(io.readFile(path)), process.env)
  const heartbeat = { url: url.trim(), proxyUrl: proxy?.(url.trim()) ?? null }
  const { receiver, edits } = heartbeatEdits(file.current, alert, heartbeat)
  const draft = await testedDraft(file.edit(file.current, edits), receiver, flags, file, io)

  // The route comes first, because without it the alert would notify people
  if (edits.length > 0) {
    file.save(draft.text)
    io.print(oneLine(`Set the URL of the heartbeat in the receiver ${receiver} in ${file.path}.`))
    for (const note of timingNotes(file.current, draft, alert)) io.print(oneLine(note))
    if (file.exposesSecrets) io.printError(`Warning: every user may read ${file.path}, with the secrets in it.`)
  }

  const isRuleNew = rule !== null && rule.alert === null
  if (isRuleNew) {
    saveRule(rule, context.configFile, io)
    file.share(rule.edits.writes)
  }
  if (rule === null) io.print(`The server that sends alerts to this Alertmanager needs this rule:\n\n${heartbeatRules}`)

  if (edits.length > 0 || isRuleNew) return file.activate()
  io.print('The heartbeat has this URL already. Nothing was changed.')
  return exitCodes.success
}

/** Throws unless the text is valid, and the service accepts a test. */
async function testedDraft(
  text: string,
  receiver: string,
  flags: AddFlags,
  file: ServerFile,
  io: ToolIo,
): Promise<Version> {
  const { config, problems } = file.load(text)
  printProblems(problems, io)
  if (config === null) throw new PromhiveError('BAD_REQUEST', 'Nothing was changed.')
  if (!flags.test) return file.versionOf(text, config)

  io.print('Sending a test notification to the heartbeat …')
  if ((await file.sendTest(config, receiver, '')) === 'passed') return file.versionOf(text, config)
  throw new PromhiveError('BAD_REQUEST', 'Nothing was changed. With --no-test, no test notification is needed.')
}

function saveRule({ edits }: HeartbeatRule, configFile: string, io: ToolIo): void {
  try {
    writeRuleFiles(edits.writes, configFile)
  } catch (thrown) {
    const message = `The heartbeat has no rule yet: ${messageOf(thrown)}. Correct that, and run this command again`
    throw new PromhiveError('BAD_REQUEST', message, {}, thrown)
  }
  for (const { file, purpose } of edits.changes) io.print(oneLine(`Added ${purpose} to ${file}.`))
}

/** What the user has to set at the new service, and at the one that it replaces. */
function timingNotes(before: Version, after: Version, alert: Labels): string[] {
  const receiversOf = ({ config }: Version): string[] =>
    new Route(config.route).match(alert).map(({ receiver }) => receiver)
  const { groupIntervalMs, repeatIntervalMs } = new Route(after.config.route).match(alert)[0]!
  const periodMs = Math.ceil(repeatIntervalMs / groupIntervalMs) * groupIntervalMs

  const identitiesAfter = channelsOf(after.config)
    .filter(({ receiver }) => receiversOf(after).includes(receiver))
    .map(({ identity }) => identity)
  const formerReceivers = heartbeatReceivers(before.config.route).intersection(new Set(receiversOf(before)))
  const replaced = channelsOf(before.config).filter(
    ({ receiver, identity }) => formerReceivers.has(receiver) && !identitiesAfter.includes(identity),
  )
  return [
    `It is sent every ${printDuration(periodMs)}. Let the service notify you after ${printDuration(5 * periodMs)} without it.`,
    ...replaced.map(({ name }) => `${name} no longer gets it. Turn off that check, or its service will notify you.`),
  ]
}
