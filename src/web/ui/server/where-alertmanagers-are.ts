// The addresses at which a browser reaches the Alertmanagers of a Prometheus.
import { serves } from '../navigation/address.ts'
import { useFlags, type Flags } from './flags.ts'
import { useApi } from './load.ts'
import { equalMatchers, matchersText } from '../alerts/matchers.ts'
import type { LabelSet } from '../text.ts'

/**
 * The path of a request to the Alertmanager that these pages show: this server itself, or the Alertmanager inside it.
 */
export const alertmanagerPath = (path: string): string => (serves === 'alertmanager' ? path : `alertmanager/${path}`)

type AlertmanagersData = Readonly<{ activeAlertmanagers: readonly Readonly<{ url: string }>[] }>

/** Addresses of the Alertmanagers. The one inside this server comes first. Null while they are unknown. */
export function useAlertmanagers(): readonly string[] | null {
  const flags = useFlags() ?? {}
  const { answer } = useApi<AlertmanagersData>('api/v1/alertmanagers', { isEnabled: serves === 'prometheus' })
  const discovered = answer?.data.activeAlertmanagers

  const embeddedUrl = ownAlertmanager(flags)
  const embeddedUrls = embeddedUrl === '' ? [] : [embeddedUrl]
  if (discovered === undefined) return embeddedUrls.length === 0 ? null : embeddedUrls

  const discoveredUrls = discovered.map(({ url }) => url.replace(/\/api\/v2\/alerts$/, ''))
  return [...new Set([...embeddedUrls, ...discoveredUrls])]
}

/** The address of the Alertmanager inside `promhive serve`; '' if there is none. */
export function ownAlertmanager(flags: Flags): string {
  if ((flags['alertmanager.config.file'] ?? '') === '') return ''
  const external = flags['alertmanager.web.external-url'] ?? ''
  if (external !== '') return external.replace(/\/$/, '')

  // The flag may list several addresses. This takes the port of the last one
  const [, port = '9093'] = /:(\d+)\]?$/.exec(flags['alertmanager.web.listen-address'] ?? '') ?? []
  const prefix = (flags['alertmanager.web.route-prefix'] ?? '').split('/').filter(Boolean)
  return [`${location.protocol}//${location.hostname}:${port}`, ...prefix].join('/')
}

/**
 * A link to the form for a new silence, filled in with labels.
 * It has the form of Alertmanager's own links, so it works for any Alertmanager.
 */
export function silenceLink(alertmanager: string, labels: LabelSet): string {
  const matchers = equalMatchers(labels)
  return `${alertmanager}/#/silences/new?${new URLSearchParams({ filter: `{${matchersText(matchers)}}` }).toString()}`
}
