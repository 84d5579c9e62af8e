import { readFileSync } from 'node:fs'

const manifest = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')) as {
  version: string
  promhive?: { revision?: string; branch?: string; buildDate?: string }
}

/**
 * Version and origin of this program. A release writes revision, branch and date into package.json; a checkout has
 * none.
 */
export const buildInfo = {
  version: manifest.version,
  revision: manifest.promhive?.revision ?? '',
  branch: manifest.promhive?.branch ?? '',
  buildUser: '',
  buildDate: manifest.promhive?.buildDate ?? '',
  goVersion: process.version,
} as const

/**
 * The version that the API reports. Grafana, Thanos and others use it to decide which requests are possible.
 * So it is the version of the Prometheus whose API this is, and Promhive's own version is in `buildUser`.
 */
export const apiBuildInfo = { ...buildInfo, version: '3.17.0', buildUser: `promhive ${buildInfo.version}` } as const
