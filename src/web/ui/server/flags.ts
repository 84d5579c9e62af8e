// Flags of the server, which show which parts it has. They are requested once.
import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import { caller, may } from './caller.ts'

export type Flags = Readonly<Record<string, string>>

export const FlagsContext = createContext<Flags | null>(null)

/** Null until the flags are known. */
export const useFlags = (): Flags | null => useContext(FlagsContext)

export const isHive = (flags: Flags | null): boolean =>
  (flags?.['cluster.nats'] ?? '') !== '' || (flags?.['cluster.secret-file'] ?? '') !== ''

/** Whether this server uses a bucket. */
export const hasHistory = (flags: Flags | null): boolean =>
  (flags?.['objstore.config-file'] ?? '') !== '' || (flags?.['objstore.config'] ?? '') !== ''

export const storesExemplars = (flags: Flags | null): boolean =>
  flags?.['enable-feature']?.includes('exemplar-storage') === true

export const hasAlertmanager = (flags: Flags | null): boolean => (flags?.['alertmanager.config.file'] ?? '') !== ''

/**
 * Whether this server gives access to the Alertmanager inside it. It does not if the Alertmanager has its own users.
 */
export const showsAlertmanager = (flags: Flags | null): boolean =>
  hasAlertmanager(flags) && ['', flags?.['web.config.file']].includes(flags?.['alertmanager.web.config.file'])

/** Whether the server accepts orders such as "scrape now" from this page. */
export const takesOrders = (flags: Flags | null): boolean => flags?.['web.enable-admin-api'] === 'true' && may('admin')

export const editsDashboards = (flags: Flags | null): boolean =>
  flags?.['web.enable-dashboard-editing'] === 'true' && may('edit')

/**
 * Whether silences can be created in the Alertmanager inside the server. Without an access file, `caller` is null, and
 * flags decide instead of rights.
 */
export const setsSilences = (flags: Flags | null): boolean =>
  showsAlertmanager(flags) &&
  (caller === null ? flags?.['web.enable-silences'] === 'true' || takesOrders(flags) : may('silence'))

/** Whether the user can save routes and receivers of that Alertmanager. */
export const editsRoutes = (flags: Flags | null): boolean =>
  showsAlertmanager(flags) && flags?.['web.enable-config-api'] === 'true' && may('configure')
