// The pages of the web application, a line for each.
// Its name is the last part of the address, and the name of the file in src/ui/pages/ that shows it.

export type Page = Readonly<{
  title: string
  /** Where the header has a link to the page: directly, in the menu "More", or nowhere. */
  place: 'main' | 'more' | 'hidden'
  /** The page whose link is highlighted while this one is open. */
  of?: string
  /** What a server must have to show the page. */
  needs?: 'samples' | 'alertmanager' | 'history' | 'hive' | 'monitors' | 'saved routes'
  /** The page concerns the whole server, so tenants get no link to it. */
  wholeServer?: boolean
  /** The file in src/ui/pages/, if it is not named like the page. */
  file?: string
}>
export type Pages = Readonly<Record<string, Page>>

export const pagesOfPrometheus: Pages = {
  overview: { title: 'Overview', place: 'main', needs: 'samples' },
  query: { title: 'Query', place: 'main', needs: 'samples' },
  explore: { title: 'Explore', place: 'main', needs: 'samples' },
  dashboards: { title: 'Dashboards', place: 'main', needs: 'samples' },
  dashboard: { title: 'Dashboard', place: 'hidden', of: 'dashboards', needs: 'samples' },
  alerts: { title: 'Alerts', place: 'main', needs: 'samples' },
  alert: { title: 'Alert', place: 'hidden', of: 'alerts', needs: 'samples' },
  incidents: { title: 'Incidents', place: 'main', needs: 'samples' },
  incident: { title: 'Incident', place: 'hidden', of: 'incidents', needs: 'samples' },
  notifications: { title: 'Notifications', place: 'main', needs: 'alertmanager' },
  silences: { title: 'Silences', place: 'main', needs: 'alertmanager' },
  rules: { title: 'Rules', place: 'main', needs: 'samples' },
  'rule-group': { title: 'Rule group', place: 'hidden', of: 'rules', needs: 'samples' },
  draft: { title: 'Backtest', place: 'more', needs: 'samples' },
  routes: { title: 'Routes', place: 'more', needs: 'saved routes' },
  targets: { title: 'Targets', place: 'main' },
  monitors: { title: 'Monitors', place: 'main', needs: 'monitors', wholeServer: true },
  cluster: { title: 'Hive', place: 'main', needs: 'hive', wholeServer: true },
  'service-discovery': { title: 'Discovery', place: 'more' },
  'alertmanager-discovery': { title: 'Alertmanagers', place: 'more' },
  status: { title: 'Status', place: 'more', wholeServer: true },
  'tsdb-status': { title: 'Storage', place: 'more', needs: 'samples' },
  history: { title: 'History', place: 'more', needs: 'history', wholeServer: true },
  flags: { title: 'Flags', place: 'more', wholeServer: true },
  config: { title: 'Configuration', place: 'more', wholeServer: true },
  account: { title: 'Account', place: 'hidden' },
}

export const pagesOfAlertmanager: Pages = {
  notifications: { title: 'Notifications', place: 'main' },
  silences: { title: 'Silences', place: 'main' },
  status: { title: 'Status', place: 'main', file: 'alertmanager-status' },
  account: { title: 'Account', place: 'hidden' },
}

/** Whether an agent, which keeps no samples, can have the page. */
export const isForAgents = ({ needs }: Page): boolean => needs === undefined || needs === 'hive' || needs === 'monitors'
