// Opens the receivers to which the routes of a configuration lead, with their templates.
import { confinedPorts } from '../../alerting/alertmanager/receivers/confined-ports.ts'
import { Destinations } from '../../alerting/alertmanager/receivers/destinations.ts'
import { openReceivers } from '../../alerting/alertmanager/receivers/open.ts'
import { heartbeatReceivers } from '../../alerting/alertmanager/routing/heartbeat.ts'
import type { ReceiverDependencies } from '../../alerting/alertmanager/receivers/dependencies.ts'
import type { TimeZone } from '../../core/base/time-zone.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import type { ConfigFiles } from '../../config/config-files.ts'
import { labelsFromObject } from '../../core/model/labels.ts'
import type { OpenedReceivers } from '../../../actors/alertmanager/alertmanager.ts'
import { SkippedDirectories } from '../skipped-directories.ts'
import { loadTemplates, type LoadedTemplates } from './config-file.ts'
import type { Receiver } from '../../alerting/alertmanager/notification.ts'

export type ReceiverOpening = Omit<ReceiverDependencies, 'templates'> &
  Readonly<{
    templateFiles: ConfigFiles
    /** Where receivers that were saved by API may connect. Default: nowhere. */
    destinations?: Destinations
    /** The time zone that templates use for local times. */
    localZone: TimeZone
    /** Without a slash at the end. */
    externalUrl: string
    /** Set by `promhive try`: replaces each integration with one that notifies nobody. */
    standIn?: ((receiver: Receiver) => Receiver) | undefined
  }>

/** `usedNames` has the names of the receivers that routes refer to. */
type OpenReceivers = (config: AlertmanagerConfig, usedNames: ReadonlySet<string>) => OpenedReceivers

/** The returned function throws CONFIG_INVALID if a template file cannot be read, or is invalid. */
export function receiverOpener(deps: ReceiverOpening): OpenReceivers {
  let templatePathsInUse: readonly string[] = []

  return (config, usedNames) => {
    // An unreadable directory causes only a warning, unless it has template files that are in use
    const skipped = new SkippedDirectories(deps.templateFiles)
    const { templates, paths, warnings } = loadTemplates(config, skipped.files, deps.clock, deps.localZone)
    // Throws if a file that was in use is now missing because its directory cannot be read
    skipped.refuseLoss(templatePathsInUse, paths)
    for (const warning of [...skipped.warnings, ...warnings]) deps.logger.warn({}, warning)

    const opened = openWithTemplates(config, usedNames, templates, deps)
    // A configuration that was saved by API has no files, and is used beside the main one
    const isFromFile = config.saved === undefined
    if (isFromFile) templatePathsInUse = paths
    return opened
  }
}

function openWithTemplates(
  config: AlertmanagerConfig,
  usedNames: ReadonlySet<string>,
  templates: LoadedTemplates['templates'],
  deps: ReceiverOpening,
): OpenedReceivers {
  const { externalUrl, logger, standIn = (receiver) => receiver } = deps
  // Receivers that were saved by API may connect only to the allowed destinations
  const restrictedPorts = config.saved && confinedPorts(deps, deps.destinations ?? new Destinations([]))

  // Each integration of a configured receiver, such as its email or webhook, is opened as one `Receiver`
  const integrationsByName = new Map<string, Receiver[]>()
  const heartbeats = heartbeatReceivers(config.route)
  for (const receiver of config.receivers) {
    if (!usedNames.has(receiver.name)) continue
    const isHeartbeat = heartbeats.has(receiver.name)
    const integrations = openReceivers(receiver, { ...deps, ...restrictedPorts, templates, isHeartbeat })
    integrationsByName.set(receiver.name, integrations.map(standIn))
  }

  return {
    receivers: integrationsByName,
    // Expands the templates in a route's `labels` for one alert group
    routeLabels({ route, labels }, alerts) {
      const labelTemplates = labelsFromObject(route.labels)
      if (labelTemplates.length === 0) return labelTemplates
      const rendered = templates.routeLabels(labelTemplates, {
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
