// The contents of the directory that `promhive init` writes.
import { join } from 'node:path'
import { messagesFile, targetDirectories } from '../../config/init-layout.ts'
import { moveSecrets } from '../git/moved-secrets.ts'
import { moveTemplates } from '../git/moved-templates.ts'
import { alertmanagerFile } from './alertmanager-file.ts'
import type { NewFile } from './new-files.ts'
import { passwordFiles } from './password.ts'
import { prometheusFile } from './prometheus-file.ts'
import { serveFlags, type Setup } from './setup.ts'
import { startFile, startFileText } from './start-file.ts'
import { heartbeatRules, ownRules } from './starter-rules.ts'

/**
 * Users' scripts rely on these names, so they must not change. A setup for systemd has rules/machines.yml in place of
 * rules.yml.
 */
export const mainFiles = ['prometheus.yml', 'rules.yml', 'alertmanager.yml'] as const

function notificationFiles({ destinations, heartbeatUrl, heartbeatProxyUrl }: Setup): NewFile[] {
  const { text: withSecrets, messages } = moveTemplates(
    alertmanagerFile(destinations, heartbeatUrl, heartbeatProxyUrl),
  )!
  const { text, added } = moveSecrets(withSecrets, () => true)
  return [
    // It stays private, because people may add secrets to it
    { path: 'alertmanager.yml', purpose: 'whom to notify', text, isSecret: true },
    { path: messagesFile, purpose: 'the texts of notifications', text: messages },
    ...added.map((one) => ({
      path: one.file,
      purpose: 'a secret of a channel',
      text: `${one.text}\n`,
      isSecret: true,
    })),
  ]
}

/** An entry whose `text` is null is a directory. */
export function configurationFiles(directory: string, setup: Setup): NewFile[] {
  const files: NewFile[] = [
    { path: 'prometheus.yml', purpose: 'what to scrape, and how long to keep it', text: prometheusFile(setup) },
    ...notificationFiles(setup),
    {
      path: setup.isService ? 'rules/machines.yml' : 'rules.yml',
      purpose: 'your own alerts',
      text: ownRules(setup.isService ? 'sudo promhive' : 'promhive'),
    },
  ]

  if (!setup.isService) {
    // `promhive start` runs in the directory, so its flags have relative paths
    const flags = serveFlags(setup, '.').flat()
    files.push(
      { path: startFile, purpose: 'the flags of the server', text: startFileText(flags) },
      { path: 'rules/', purpose: 'for more rule files', text: null },
    )
  }

  if (setup.heartbeatUrl !== null)
    files.push({ path: 'rules/heartbeat.yml', purpose: 'an alert that always fires', text: heartbeatRules })

  // The server can only watch directories that exist
  const { machines, sites, checks } = targetDirectories
  for (const path of setup.blackboxAddress !== null ? [machines, sites, checks] : [machines, checks])
    files.push({ path: `${path}/`, purpose: 'for promhive add', text: null })

  if (setup.password !== null) for (const file of passwordFiles(setup.password)) files.push(file)
  return files.map((file) => ({ ...file, path: join(directory, file.path) }))
}
