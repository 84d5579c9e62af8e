// The pages of the web application, a line for each.
// A page's key is the last part of its address, and the name of the file in src/web/ui/pages/ that shows it.

export type Page = Readonly<{
  title: string
  /**
   * The heading under which the navigation links to the page, below "More". '' is for the few pages of everyday use,
   * whose links are always shown. If this is absent, the navigation has no link to the page.
   */
  group?: '' | 'Metrics' | 'Alerting' | 'Scraping' | 'Server'
  /** The key of the parent page, whose link is highlighted while this one is open. */
  of?: string
  /**
   * What a server must have to show the page. `history` is a bucket, `monitors` are resources of prometheus-operator,
   * and `saved routes` are Alertmanager configurations that users store through the API.
   */
  needs?: 'samples' | 'alertmanager' | 'history' | 'hive' | 'monitors' | 'saved routes'
  /** The page concerns the whole server, so tenants get no link to it. */
  wholeServer?: boolean
  /** The file in src/web/ui/pages/, if it is not named like the page. */
  file?: string
}>
export type Pages = Readonly<Record<string, Page>>

export const pagesOfPrometheus: Pages = {
  overview: { title: 'Overview', group: '', needs: 'samples' },
  availability: { title: 'Availability', group: '', needs: 'samples' },
  dashboards: { title: 'Dashboards', group: '', needs: 'samples' },
  dashboard: { title: 'Dashboard', of: 'dashboards', needs: 'samples' },
  explore: { title: 'Explore', group: 'Metrics', needs: 'samples' },
  changes: { title: 'What changed', of: 'explore', needs: 'samples' },
  query: { title: 'Query', group: 'Metrics', needs: 'samples' },
  alerts: { title: 'Alerts', group: '', needs: 'samples' },
  alert: { title: 'Alert', of: 'alerts', needs: 'samples' },
  incidents: { title: 'Incidents', group: '', needs: 'samples' },
  incident: { title: 'Incident', of: 'incidents', needs: 'samples' },
  notifications: { title: 'Notifications', group: 'Alerting', needs: 'alertmanager' },
  silences: { title: 'Silences', group: '', needs: 'alertmanager' },
  'status-page': { title: 'Status page', group: 'Alerting', needs: 'samples', wholeServer: true },
  rules: { title: 'Rules', group: 'Alerting', needs: 'samples' },
  'rule-group': { title: 'Rule group', of: 'rules', needs: 'samples' },
  draft: { title: 'Backtest', group: 'Alerting', needs: 'samples' },
  routes: { title: 'Routes', group: 'Alerting', needs: 'saved routes' },
  targets: { title: 'Targets', group: '' },
  'service-discovery': { title: 'Discovery', group: 'Scraping' },
  monitors: { title: 'Monitors', group: 'Scraping', needs: 'monitors', wholeServer: true },
  cluster: { title: 'Hive', group: '', needs: 'hive', wholeServer: true },
  status: { title: 'Status', group: 'Server', wholeServer: true },
  'tsdb-status': { title: 'Storage', group: 'Server', needs: 'samples' },
  history: { title: 'History', group: 'Server', needs: 'history', wholeServer: true },
  'alertmanager-discovery': { title: 'Alertmanagers', group: 'Server' },
  config: { title: 'Configuration', group: 'Server', wholeServer: true },
  flags: { title: 'Flags', group: 'Server', wholeServer: true },
  manual: { title: 'Manual', group: 'Server' },
  account: { title: 'Account' },
}

/** What `promhive try` has in addition. */
export const pagesOfTrial: Pages = { trial: { title: 'Trial report', group: '', wholeServer: true } }

export const pagesOfAlertmanager: Pages = {
  notifications: { title: 'Notifications', group: '' },
  silences: { title: 'Silences', group: '' },
  status: { title: 'Status', group: '', file: 'alertmanager-status' },
  manual: { title: 'Manual', group: '' },
  account: { title: 'Account' },
}

/** Whether an agent, which keeps no samples, can have the page. */
export const isForAgents = ({ needs }: Page): boolean => needs === undefined || needs === 'hive' || needs === 'monitors'
