// Renders Prometheus' console templates (/consoles/…) from the files in --web.console.templates.
import { readFileSync } from 'node:fs'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { pathExists } from '../../core/ports/node/exists.ts'
import type { ConsolesBackend } from '../../web/api/prometheus/backend.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { QueryFunction } from '../../alerting/rules/querying.ts'
import { labelsMap, templateSamples } from '../../alerting/template/alert-template.ts'
import { consoleData, parseConsole } from '../../alerting/template/console-template.ts'
import { expand } from '../../alerting/template/expand.ts'
import { parseHttpUrl } from '../../core/ports/http-url.ts'
import { readBelow } from '../assets.ts'
import { nodeConfigFiles } from './config-files.ts'

export type ConsoleDependencies = Readonly<{
  /** The directories of --web.console.templates and --web.console.libraries. */
  templates: string
  libraries: string
  externalUrl: string
  externalLabels: () => Labels
  query: QueryFunction
  nowMs: () => number
  monotonicMs: () => number
}>

export function consoles(deps: ConsoleDependencies): ConsolesBackend {
  return {
    // A getter, because index.html may be added or removed while the server runs. '' means that there is no index
    get indexPath() {
      const hasIndex = unlessUnusable(() => pathExists(`${deps.templates}/index.html`)) === true
      return hasIndex ? '/consoles/index.html' : ''
    },
    async expand(path, parameters, { clientIp: clientIP, method, path: requestPath, requester }, signal) {
      const bytes = readBelow(deps.templates, path)
      if (bytes === null) return null

      const text = new TextDecoder().decode(bytes)
      const libraries = nodeConfigFiles
        .glob(`${deps.libraries}/*.lib`)
        .map((file) => ({ name: file, text: readFileSync(file, 'utf8') }))
      const parsed = parseConsole(`__console_${path}`, text, libraries)
      if (parsed.kind === 'failed') throw new PromhiveError('INTERNAL', parsed.message)

      const nowMs = deps.nowMs()
      const url = parseHttpUrl(deps.externalUrl)!
      const expansion = await expand(parsed.template, {
        env: { nowMs, externalUrl: deps.externalUrl, pathPrefix: url.pathname === '/' ? '' : url.pathname },
        data: consoleData(new Map(Object.entries(parameters)), path, labelsMap(deps.externalLabels())),
        monotonicMs: deps.monotonicMs,
        // Runs the queries of the template function `query`
        answer: async (expr) => {
          const { labels, values, histograms } = await deps.query(expr, nowMs, signal, {
            httpRequest: { clientIP, method, path: requestPath },
            requester,
          })
          return templateSamples(labels, values, histograms)
        },
      })
      if (expansion.kind === 'failed') throw new PromhiveError('INTERNAL', messageOf(expansion.message))
      return expansion.text
    },
  }
}
