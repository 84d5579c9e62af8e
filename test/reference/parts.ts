// The generators of the reference. They read only the repository, so their output is the same on every machine.
import type { Files } from './markdown.ts'

export const parts: Readonly<Record<string, () => Promise<Files>>> = {
  commands: async () => (await import('./command-pages.ts')).commandPages(),
  metrics: async () => (await import('./metrics-page.ts')).metricsPage(),
  alerts: async () => (await import('./alerts-page.ts')).alertsPage(),
  schemas: async () => (await import('./type-schemas.ts')).schemasFile(),
  api: async () => (await import('./api-page.ts')).apiPage(),
}
