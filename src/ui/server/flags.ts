// Flags of the server, which show which parts it has. They are requested once.
import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import { caller, may } from './caller.ts'

export type Flags = Readonly<Record<string, string>>

export const FlagsContext = createContext<Flags | null>(null)

/** Null until the flags are known. */
export const useFlags = (): Flags | null => useContext(FlagsContext)

export const isHive = (found: Flags | null): boolean =>
  (found?.['cluster.nats'] ?? '') !== '' || (found?.['cluster.secret-file'] ?? '') !== ''

/** Whether this server uses a bucket. */
export const hasHistory = (found: Flags | null): boolean =>
  (found?.['objstore.config-file'] ?? '') !== '' || (found?.['objstore.config'] ?? '') !== ''

export const storesExemplars = (found: Flags | null): boolean =>
  found?.['enable-feature']?.includes('exemplar-storage') === true

export const hasAlertmanager = (found: Flags | null): boolean => (found?.['alertmanager.config.file'] ?? '') !== ''

/**
 * Whether this server gives access to the Alertmanager inside it. It does not if the Alertmanager has its own users.
 */
export const showsAlertmanager = (found: Flags | null): boolean =>
  hasAlertmanager(found) && ['', found?.['web.config.file']].includes(found?.['alertmanager.web.config.file'])

/** Whether the server accepts orders such as "scrape now" from this page. */
export const takesOrders = (found: Flags | null): boolean => found?.['web.enable-admin-api'] === 'true' && may('admin')

export const editsDashboards = (found: Flags | null): boolean =>
  found?.['web.enable-dashboard-editing'] === 'true' && may('edit')

/** Whether silences can be created in the Alertmanager inside the server. */
export const setsSilences = (found: Flags | null): boolean =>
  showsAlertmanager(found) &&
  (caller === null ? found?.['web.enable-silences'] === 'true' || takesOrders(found) : may('silence'))

export const editsRoutes = (found: Flags | null): boolean =>
  showsAlertmanager(found) && found?.['web.enable-config-api'] === 'true' && may('configure')
