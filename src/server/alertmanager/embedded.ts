// The Alertmanager inside `promhive serve`. It has its own address, files and metrics, and gets alerts by function calls.
import type { Handler } from '../../api/edge/routes.ts'
import type { Logger } from '../../base/logger.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { parseAlertmanagerFlags } from '../../config/alertmanager/alertmanager-flags.ts'
import { embeddedAlertmanagerFlagTable } from '../../config/alertmanager/embedded-flags.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { PromhiveError } from '../../base/errors.ts'
import { printFlag } from '../../config/flag-parser.ts'
import { memoryLimit } from '../../ports/node/memory-limit.ts'
import { momentOf } from '../../model/moment.ts'
import type { OutgoingAlert } from '../../notifier/alert.ts'
import type { AccessFile } from '../access/access-file.ts'
import { AlertmanagerServer } from './server.ts'
import { alertmanagerSettings } from './settings.ts'
import type { Notices } from './storage-problems.ts'

export type EmbeddedAlertmanager = Readonly<{
  /** @param notices where the server's web application shows problems of this Alertmanager */
  start: (notices: Notices) => Promise<void>
  /** Takes the alerts of this server's rules. */
  take: (alerts: readonly OutgoingAlert[]) => void
  /** The handler for a GET of this path of its API; null if there is none. */
  read: (path: string) => Handler | null
  config: () => AlertmanagerConfig
  reload: () => Promise<void>
  stop: () => Promise<void>
}>

/** Reads the configuration. @throws PromhiveError CONFIG_INVALID */
export function embeddedAlertmanager(
  flags: ServeFlags,
  dataDirectory: string,
  access: AccessFile | null,
  logger: Logger,
): EmbeddedAlertmanager {
  const own = embeddedAlertmanagerFlagTable.flatMap((flag) => {
    const { name } = flag
    const value = name === 'alertmanager.storage.path' && flags[name] === '' ? `${dataDirectory}/alertmanager` : flags[name]
    const texts = typeof value === 'object' ? value : [printFlag(flag, value)]
    return texts.map((text) => `--${name.slice('alertmanager.'.length)}=${text}`)
  })
  const parsed = parseAlertmanagerFlags(own, { name: 'alertmanager', version: '' })
  if (parsed.kind !== 'flags') throw new PromhiveError('CONFIG_INVALID', parsed.kind === 'problem' ? parsed.message : parsed.text)
  const server = new AlertmanagerServer(alertmanagerSettings(parsed.flags, parsed.features, memoryLimit(1) / 8), logger, access)
  return {
    start: (notices) => server.start(notices),
    take: (alerts) =>
      server.post(
        alerts.map(({ labels, annotations, startsAtMs, endsAtMs, generatorUrl }) => ({
          labels,
          annotations,
          startsAt: momentOf(startsAtMs),
          endsAt: momentOf(endsAtMs),
          generatorUrl,
        })),
      ),
    read: (path) => server.read(path),
    config: () => server.config,
    reload: () => server.reload(),
    stop: () => server.stop(),
  }
}
