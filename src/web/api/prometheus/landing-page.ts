import { escapeHtml } from '../../../core/base/escapes.ts'
import type { BuildInfoData } from '../../../../protocols/http/prometheus-responses.ts'

const links: readonly (readonly [path: string, title: string])[] = [
  ['/metrics', 'Metrics of this server'],
  ['/-/healthy', 'Health'],
  ['/-/ready', 'Readiness'],
  ['/api/v1/targets', 'Targets'],
  ['/api/v1/rules', 'Rules'],
  ['/api/v1/alerts', 'Alerts'],
  ['/api/v1/query?query=up', 'The query "up"'],
  ['/api/v1/status/config', 'Configuration'],
  ['/api/v1/status/flags', 'Flags'],
  ['/api/v1/status/buildinfo', 'Build'],
  ['/api/v1/status/tsdb', 'Storage'],
]

/**
 * A simple page for servers without the web application, with a description of the server and links.
 * @param externalPath the path of the external URL, which precedes all links.
 */
export function landingPage(title: string, externalPath: string, build: BuildInfoData): string {
  const items = links.map(
    ([path, linkTitle]) => `<li><a href="${escapeHtml(externalPath + path)}">${escapeHtml(linkTitle)}</a></li>`,
  )
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>${escapeHtml(title)}</title>
<style>body{font:16px/1.5 system-ui,sans-serif;max-width:40rem;margin:3rem auto;padding:0 1rem}</style></head>
<body><h1>${escapeHtml(title)}</h1>
<p>Version ${escapeHtml(build.version)} (${escapeHtml(build.buildUser)}). The HTTP API lies under <code>${escapeHtml(externalPath)}/api/v1</code>.</p>
<ul>
${items.join('\n')}
</ul>
</body></html>
`
}
