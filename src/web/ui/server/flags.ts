// Flags of the server, which show which parts it has.
import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import { caller, may } from './caller.ts'

export type Flags = Readonly<Record<string, string>>

/** How often pages ask for what only a restart changes. A restart may be too short for a page to notice it. */
export const afterRestartMs = 30_000

export const FlagsContext = createContext<Flags | null>(null)

/** Null until the flags are known. */
export const useFlags = (): Flags | null => useContext(FlagsContext)

const isSet = (flags: Flags | null, name: string): boolean => (flags?.[name] ?? '') !== ''

export const isHive = (flags: Flags | null): boolean =>
  isSet(flags, 'cluster.nats') || isSet(flags, 'cluster.secret-file')

/** Whether this server uses a bucket. */
export const hasHistory = (flags: Flags | null): boolean =>
  isSet(flags, 'objstore.config-file') || isSet(flags, 'objstore.config')

export const storesExemplars = (flags: Flags | null): boolean =>
  flags?.['enable-feature']?.includes('exemplar-storage') === true

export const hasAlertmanager = (flags: Flags | null): boolean => isSet(flags, 'alertmanager.config.file')

/**
 * Whether this server gives access to the Alertmanager inside it. It does not if the Alertmanager has its own users.
 */
export function showsAlertmanager(flags: Flags | null): boolean {
  const webConfigFile = flags?.['alertmanager.web.config.file']
  const hasSameUsers = webConfigFile === '' || webConfigFile === flags?.['web.config.file']
  return hasAlertmanager(flags) && hasSameUsers
}

/** Whether the server accepts orders such as "scrape now" from this page. */
export const takesOrders = (flags: Flags | null): boolean => flags?.['web.enable-admin-api'] === 'true' && may('admin')

export const editsTargets = (flags: Flags | null): boolean =>
  flags?.['web.enable-target-editing'] === 'true' && may('admin')

export const editsDashboards = (flags: Flags | null): boolean =>
  flags?.['web.enable-dashboard-editing'] === 'true' && may('edit')

/**
 * Whether the user may end or mute alerts. Without an access file, `caller` is null, and flags decide instead of
 * rights.
 */
export const maySilence = (flags: Flags | null): boolean =>
  caller === null ? flags?.['web.enable-silences'] === 'true' || takesOrders(flags) : may('silence')

/** Whether silences can be created in the Alertmanager inside the server. */
export const setsSilences = (flags: Flags | null): boolean => showsAlertmanager(flags) && maySilence(flags)

/** Whether the user can save routes and receivers of that Alertmanager. */
export const editsRoutes = (flags: Flags | null): boolean =>
  showsAlertmanager(flags) && flags?.['web.enable-config-api'] === 'true' && may('configure')
