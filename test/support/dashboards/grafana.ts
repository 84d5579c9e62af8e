// Grafana's own library, and conversions between its frames and ours.
import { createRequire } from 'node:module'
import { dashboardOf } from '../../../src/web/dashboards/dashboard.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { framesOf } from '../../../src/web/ui/dashboard/frames.ts'

// Its ES modules need a bundler
export const grafana = createRequire(import.meta.url)('@grafana/data')

export const rounds = process.env['LONG'] === '1' ? 500 : 50

export function draws(seed: number) {
  const { next } = simulatedRandom(seed)
  const one = (...choices) => choices[Math.floor(next() * choices.length)]
  return { next, one, flag: () => one(true, false), some: (...choices) => choices.filter(() => next() < 0.6) }
}

/** A panel of a file, as the server passes it to the page. */
export const panelIn = (panel, dashboard = {}) =>
  dashboardOf(
    { panels: [{ type: 'table', targets: [{ expr: 'up' }], ...panel }], ...dashboard },
    { uid: 'a', folder: '', isOwn: false, readOnly: '' },
  ).panels[0]

/** The results of up to three queries: series with gaps, or tables with repeated and missing keys. */
export function drawnFrames({ one, some }: ReturnType<typeof draws>, format = one('table', 'time_series')) {
  const refs = one(['A'], ['A', 'B'], ['A', 'B', 'C'])
  const amount = () => one(0, 1, 2, 5, 11, 99, -3, 0.5)
  return refs.flatMap((ref) => {
    const disks = one([{}], [{ disk: 'data' }, { disk: 'Root fs' }])
    const name = one({}, { __name__: `used_${ref}` })
    const metrics = [...some('a10', 'a2', 'c'), 'b'].flatMap((host) =>
      disks.map((disk) => ({ ...name, ...disk, host })),
    )
    const result = metrics.map((metric) =>
      format === 'table'
        ? { metric, value: [60, String(amount())] }
        : { metric, column: [one(null, amount()), amount(), amount(), one(null, amount())] },
    )
    const times = { kind: format === 'table' ? 'instant' : 'range', startMs: 60_000, endMs: 240_000, stepMs: 60_000 }
    return framesOf(
      { query: { ref, format }, expr: 'x', legend: `${ref} {{host}}{{disk}}`, ...times },
      { result },
      refs.length > 1,
    )
  })
}

/** As Grafana's data source delivers it, which is without rows for missing samples. */
export function grafanaFrame({ ref, fields }) {
  const samples = (values) => values.filter((_, i) => fields.at(-1).values[i] !== null)
  return {
    refId: ref,
    length: samples(fields[0].values).length,
    fields: fields.map(({ name, kind, values, labels, legend }) => ({
      name,
      type: kind,
      values: samples(values),
      config: legend === '' ? {} : { displayNameFromDS: legend },
      ...(Object.keys(labels).length > 0 && { labels }),
    })),
  }
}

/** Evens out the last digits of floats, and the many ways in which the library says that there is no value. */
export function comparable(value: unknown) {
  if ([undefined, null, '', 'undefined', 'null', NaN, Number.MAX_VALUE].includes(value)) return null
  if (Array.isArray(value)) return comparable(value.filter((one) => one !== null && one !== undefined).join(', '))
  return typeof value === 'number' ? Number(Number(value.toPrecision(13)).toFixed(6)) + 0 : String(value)
}
