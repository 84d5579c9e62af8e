// A dashboard with bar charts and sorted legends over three fixed days, and one with exemplars.
const series = (values) =>
  Object.entries(values)
    .map(([name, expr]) => `label_replace(${expr}, "name", "${name}", "", "")`)
    .join(' or ')
const three = { expr: series({ a: 'day_of_month()', b: 'vector(30)', c: 'vector(20)' }), legendFormat: '{{name}}' }
const inGrid = (panels) =>
  panels.map((panel, i) => ({ id: i + 1, gridPos: { x: (i % 3) * 8, y: Math.floor(i / 3) * 7, w: 8, h: 7 }, ...panel }))
const bars = (title, target, options = {}) => ({ type: 'barchart', title, interval: '1d', targets: [target], options })
const byDay = { expr: 'day_of_month() * 7 + 1', legendFormat: 'used' }

export const chartsDashboard = {
  time: { from: '2026-03-10T00:00:00Z', to: '2026-03-12T00:00:00Z' },
  panels: inGrid([
    bars('By day', byDay),
    bars('Grouped', three),
    bars('Stacked', three, { stacking: 'normal' }),
    bars('Rows', { ...three, instant: true, format: 'table' }),
    bars('Horizontal', byDay, { orientation: 'horizontal' }),
    {
      type: 'graph',
      title: 'Old series',
      interval: '1d',
      targets: [three],
      xaxis: { mode: 'series', values: ['total'] },
    },
    {
      type: 'timeseries',
      title: 'Sorted',
      targets: [three],
      options: {
        legend: { displayMode: 'table', placement: 'right', calcs: ['lastNotNull'], sortBy: 'Last *', sortDesc: true },
      },
    },
    {
      type: 'graph',
      title: 'Old sorted',
      targets: [three],
      legend: { values: true, avg: true, sort: 'avg', sortDesc: false },
    },
    { ...bars('By hour', { expr: 'hour() - 8' }), interval: '1h' },
  ]),
}

export const exemplarsDashboard = {
  time: { from: 'now-5m', to: 'now' },
  panels: inGrid([
    {
      type: 'timeseries',
      title: 'Latency',
      targets: ['histogram_quantile(0.99, wait_bucket)', 'vector(0.1)'].map((expr) => ({ expr, exemplar: true })),
      fieldConfig: {
        defaults: { unit: 's', links: [{ title: 'Trace', url: 'https://example.org/${__data.fields.trace_id}' }] },
      },
    },
    {
      type: 'heatmap',
      title: 'Buckets',
      options: { calculate: false },
      targets: [{ expr: 'wait_bucket', format: 'heatmap', exemplar: true }],
    },
    { type: 'timeseries', title: 'Without', targets: [{ expr: 'wait_bucket' }] },
  ]),
}

export const exemplarsPage = `# TYPE wait histogram
wait_bucket{le="0.5"} 5
wait_bucket{le="1"} 9 # {trace_id="4bf92f35"} 0.75
wait_bucket{le="+Inf"} 9
`
