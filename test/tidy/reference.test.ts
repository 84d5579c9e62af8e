// docs/reference/ is complete, and matches the code.
import { expect, it } from 'vitest'
import { flagsByTopic } from '../../src/config/help/flag-help.ts'
import { checkAnnotation } from '../../src/alerting/rules/selectors/needs.ts'
import { withoutJoinedLabels } from '../../src/config/built-in-rules/outage.ts'
import { waitsLabel } from '../../src/config/objectives/burn-rates.ts'
import { targetDownAnnotation } from '../../src/core/model/alerts/outage.ts'
import { metricSources } from '../reference/declared-metrics.ts'
import { servers } from '../reference/flag-pages.ts'
import { read } from '../reference/markdown.ts'
import { parts } from '../reference/parts.ts'

it.each(Object.keys(parts))('the reference is up to date: %s', async (part) => {
  const files = Object.entries(await parts[part]())

  expect(files).not.toEqual([])
  for (const [path, text] of files) expect(read(path), `${path} is out of date: npm run reference`).toBe(text)
})

it.each(servers)('each flag of $name has a topic, and its help names only flags that exist', ({ help, flags }) => {
  const names = flags.map(({ name }) => name)
  const prefixes = help.topics.flatMap((topic) => topic.prefixes)

  expect(flagsByTopic(help.topics, flags).slice(help.topics.length)).toEqual([])
  expect(prefixes.filter((prefix) => !names.some((name) => name.startsWith(prefix)))).toEqual([])
  expect(names).toEqual(expect.arrayContaining(help.usual))
})

/** The names of annotations have the same prefix. */
const quotedMetricName = /(?<=')(?<!Annotation = ')(promhive|nodejs)_\w+(?=')/g

it('lists every metric of ours that the sources or the shipped alerts name', () => {
  const inSources = metricSources().flatMap(({ text }) => text.match(quotedMetricName) ?? [])
  const withoutLabelValues = read('docs/reference/alerts.md').replace(/".*?"/g, '')
  const inAlerts = withoutLabelValues.match(/\b(promhive|nodejs)_\w+/g)
  const notMetrics = new Set([checkAnnotation, targetDownAnnotation, waitsLabel, ...Object.keys(withoutJoinedLabels)])
  const names = [...inSources, ...inAlerts].filter((name) => !notMetrics.has(name))
  // The metrics of checks belong to their targets, and not to the server
  const page = ['metrics', 'checks', 'objectives', 'availability']
    .map((name) => read(`docs/reference/${name}.md`))
    .join('')

  expect(names.length).toBeGreaterThan(80)
  expect(names.filter((name) => !page.includes(`| \`${name}\` |`))).toEqual([])
})
