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

type Found = Readonly<{ activeAlertmanagers: readonly Readonly<{ url: string }>[] }>

/** Addresses of the Alertmanagers. The one inside this server comes first. Null while they are unknown. */
export function useAlertmanagers(): readonly string[] | null {
  const isAsked = serves === 'prometheus'
  const flags = useFlags() ?? {}
  const found = useApi<Found>('api/v1/alertmanagers', { isEnabled: isAsked }).answer?.data.activeAlertmanagers
  const own = ownAlertmanager(flags)
  if (found === undefined) return own === '' ? null : [own]
  return [...new Set([...(own === '' ? [] : [own]), ...found.map(({ url }) => url.replace(/\/api\/v2\/alerts$/, ''))])]
}

/** The address of the Alertmanager inside `promhive serve`; '' if there is none. */
export function ownAlertmanager(flags: Flags): string {
  if ((flags['alertmanager.config.file'] ?? '') === '') return ''
  const external = flags['alertmanager.web.external-url'] ?? ''
  if (external !== '') return external.replace(/\/$/, '')
  const port = /:(\d+)\]?$/.exec(flags['alertmanager.web.listen-address'] ?? '')?.[1] ?? '9093'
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
