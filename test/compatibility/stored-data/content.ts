// What each release has stored in its archive. The archives are written once, so only add to this file, and say from
// which release on the addition applies.
import { join } from 'node:path'
import { releases } from '../../support/releases.ts'
import { ServerHome } from '../../support/server.ts'
import { bearer, tokenLine } from '../../support/access/guarded.ts'

export const archiveOf = (commit) => join(import.meta.dirname, `${commit}.tar.gz`)

const since = (first) => (commit) => releases.indexOf(commit) >= releases.indexOf(first)
/** The first build of 0.1.0 had no embedded Alertmanager. */
export const hasSilences = since('494b5ae')
/** Release 0.2 brought saved dashboards, and `cluster backup` for samples. Until then, a backup was a snapshot. */
export const hasDashboards = since('ea783b1')
export const hasBackupCommand = since('ea783b1')
/** Release 0.3 brought saved rules and routes, documents of tenants, and backups of everything. */
export const hasSelfService = since('69c792d5')

/** Six and a half hours: two windows become blocks, and the head has full chunks as well as open ones. */
export const steps = 390
/** The later steps are written just before the server is killed, so only its log has them. */
export const stepsInBackup = 380
export const timeOf = (step) => Date.UTC(2024, 0, 1) + step * 60_000
export const range = (start, end) => Array.from({ length: end - start }, (_, i) => start + i)

export const floatIds = range(0, 12)
export const valueOf = (id, step) => (id % 2 === 0 ? id * step : ((id * step) % 97) / 8)
/** One series ends early, and one begins late. */
export const isPresent = (id, step) => (id === 3 ? step < 300 : id === 7 ? step >= 200 : true)
/** The counts of a native histogram's buckets (0.5, 1] and (1, 2]. */
export const bucketsOf = (step) => [step + 1, step + 3]

export const silence = {
  matchers: [{ name: 'alertname', value: 'Noisy', isRegex: false, isEqual: true }],
  endsAt: '2100-01-01T00:00:00.000Z',
  comment: 'for good',
}

/** The documents that a token saves. `admin` has no tenant, and `shop` is one. */
export const documentsOf = (token) => ({
  dashboardPath: `/api/promhive/dashboard/source?uid=of-${token}`,
  dashboard: `{ "uid": "of-${token}", "title": "Größe", "panels": [] }\n`,
  rules: `name: of-${token}\nrules:\n  # a comment\n  - { alert: Down, expr: up == 0 }\n`,
  routes: `alertmanager_config: |\n  route: { receiver: of-${token} }\n  receivers: [{ name: of-${token} }]\n`,
})

export function tokensOf(commit) {
  if (hasSelfService(commit)) return ['admin', 'shop']
  return hasDashboards(commit) ? ['admin'] : []
}

const access = {
  scope_label: 'team',
  tokens: ['admin', 'shop'].map(tokenLine),
  grants: [
    { tokens: ['admin'], may: ['admin'] },
    { tokens: ['shop'], may: ['read', 'edit', 'configure'], scope: ['shop'] },
  ],
}

export function homeOf(launcher) {
  return new ServerHome({
    launcher,
    config: 'global: { external_labels: { cluster: eu } }\n',
    files: {
      'access.yml': JSON.stringify(access),
      'alertmanager.yml': 'route: { receiver: nobody }\nreceivers: [{ name: nobody }]\n',
    },
    flags: ['--storage.tsdb.retention.time=100y', '--web.enable-remote-write-receiver', '--web.enable-admin-api'],
  })
}

export const alertmanagerFlags = (home, address) => [
  `--alertmanager.config.file=${home.path}/alertmanager.yml`,
  `--alertmanager.web.listen-address=${address}`,
]
export const selfServiceFlags = (home) => [`--web.access.file=${home.path}/access.yml`, '--web.enable-config-api']

/** Returns the text of the response. Throws unless its status is 2xx. */
export async function request(token, url, { headers, ...init } = {}) {
  const response = await fetch(url, { ...init, headers: { ...bearer(token), ...headers } })
  const text = await response.text()
  if (!response.ok) throw new Error(`${url}: ${response.status} ${text}`)
  return text
}
