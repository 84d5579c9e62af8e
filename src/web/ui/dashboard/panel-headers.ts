// The headers by which the server adds the cost of a query to its dashboard and panel. They are those of Grafana.
import type { DashboardData, PanelData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { panelHeaders } from '../../../../protocols/http/usage/query-costs.ts'
import type { RequestHeaders } from '../server/api.ts'

/** Proxies limit the size of headers, and the server would cut a longer text anyway. */
const charsMax = 150

const encoded = (text: string): string => encodeURIComponent(text.slice(0, charsMax).toWellFormed())

export const headersOfDashboard = ({ uid, title }: Pick<DashboardData, 'uid' | 'title'>): RequestHeaders => ({
  [panelHeaders.source]: 'promhive',
  [panelHeaders.dashboard]: encoded(uid),
  [panelHeaders.dashboardTitle]: encoded(title),
})

/** A panel without an id is named by its path, which the parameter `viewPanel` accepts too. */
export const headersOfPanel = (dashboard: RequestHeaders, { id, path, title }: PanelData): RequestHeaders => ({
  ...dashboard,
  [panelHeaders.panel]: encoded(String(id || path)),
  [panelHeaders.panelTitle]: encoded(title),
})
