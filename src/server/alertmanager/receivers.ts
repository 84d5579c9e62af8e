// Opens the receivers to which the routes of a configuration lead, with their templates.
import { confinedPorts } from '../../alerting/receivers/confined-ports.ts'
import { Destinations } from '../../alerting/receivers/destinations.ts'
import { openReceivers } from '../../alerting/receivers/open.ts'
import type { ReceiverDependencies } from '../../alerting/receivers/dependencies.ts'
import type { TimeZone } from '../../base/time-zone.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import type { ConfigFiles } from '../../config/config-files.ts'
import { labelsFromObject } from '../../model/labels.ts'
import type { OpenedReceivers } from '../../../actors/alertmanager/alertmanager.ts'
import { loadTemplates } from './config-file.ts'
import type { Receiver } from '../../alerting/notification.ts'

export type ReceiverOpening = Omit<ReceiverDependencies, 'templates'> &
  Readonly<{
    templateFiles: ConfigFiles
    /** Where saved receivers may connect. Default: nowhere. */
    destinations?: Destinations
    /** The time zone that templates use for local times. */
    localZone: TimeZone
    /** Without a slash at the end. */
    externalUrl: string
    /** Replaces each integration, in a trial. */
    standIn?: ((receiver: Receiver) => Receiver) | undefined
  }>

/** @throws PromhiveError CONFIG_INVALID if a template file cannot be read, or is invalid. */
export function openConfiguredReceivers(
  config: AlertmanagerConfig,
  used: ReadonlySet<string>,
  deps: ReceiverOpening,
): OpenedReceivers {
  const { templateFiles, localZone, externalUrl, clock, logger, standIn = (receiver) => receiver } = deps
  const glob = (pattern: string): readonly string[] =>
    templateFiles.glob(pattern, (warning) => logger.warn({}, warning))
  const templates = loadTemplates(config, { ...templateFiles, glob }, clock, localZone)
  const confined = config.saved && confinedPorts(deps, deps.destinations ?? new Destinations([]))
  return {
    receivers: new Map(
      config.receivers
        .filter(({ name }) => used.has(name))
        .map((receiver) => [receiver.name, openReceivers(receiver, { ...deps, ...confined, templates }).map(standIn)]),
    ),
    routeLabels({ route, labels }, alerts) {
      const written = labelsFromObject(route.labels)
      if (written.length === 0) return written
      const rendered = templates.routeLabels(written, {
        receiver: route.receiver,
        groupLabels: labels,
        alerts,
        externalUrl,
      })
      for (const problem of rendered.problems)
        logger.error({ route: route.id, err: problem }, 'Cannot execute the template of a route label')
      return rendered.labels
    },
  }
}
