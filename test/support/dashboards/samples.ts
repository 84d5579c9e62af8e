// A dashboard with every kind of panel, as a file of Grafana has it. Its expressions need no samples.

const markup = '<img src=x onerror="document.title=1"><script>document.title=2</script>'
/** Keeps a browser busy for years with the pattern `^(a+)+$`, unless it is stopped. */
const slow = `${'a'.repeat(40)}!`

/** A wave around a value, with a label. */
const wave = (value: number, size: number, service: string, minutes = 20): string =>
  `label_replace(vector(${value} + ${size} * scalar(sin(vector(time() / ${minutes * 10})))), "service", ${JSON.stringify(service)}, "", "")`
const services = (value: number, size: number): string =>
  ['checkout', 'search', 'cart'].map((name, i) => wave(value / (i + 1), size / (i + 2), name, 20 + 13 * i)).join(' or ')

type Panel = Readonly<Record<string, unknown>>
const steps = [{ color: 'green', value: null }, { color: 'orange', value: 60 }, { color: 'red', value: 90 }] // prettier-ignore
const panel = (
  type: string,
  title: string,
  place: readonly number[],
  expr: string,
  more: Panel = {},
  field: Panel = {},
): Panel => ({
  id: place[0]! * 100 + place[1]! + 1,
  type,
  title,
  gridPos: { x: place[0], y: place[1], w: place[2], h: place[3] },
  targets:
    expr === ''
      ? []
      : [
          {
            refId: 'A',
            expr,
            legendFormat: '{{service}}',
            ...(type === 'table' && { format: 'table', instant: true }),
          },
        ],
  fieldConfig: { defaults: { thresholds: { mode: 'absolute', steps }, ...field }, overrides: [] },
  options: {},
  ...more,
})

const stacked = { custom: { fillOpacity: 30, stacking: { mode: 'normal' } } }
const variables = [
  { name: 'datasource', type: 'datasource', query: 'prometheus' },
  { name: 'job', label: 'Job', type: 'query', query: 'label_values(up, job)' },
  {
    name: 'instance',
    label: 'Instance',
    type: 'query',
    query: 'label_values(up{job="$job"}, instance)',
    multi: true,
    includeAll: true,
    allValue: '.*',
  },
  { name: 'Filters', type: 'adhoc' },
]

export const sampleDashboard = {
  uid: 'shop',
  title: 'Shop',
  tags: ['shop'],
  time: { from: 'now-3h', to: 'now' },
  refresh: '',
  annotations: {
    list: [
      {
        name: 'Deploys',
        iconColor: 'purple',
        expr: 'vector(1) and vector(time() % 3600) < 60',
        step: '1m',
        textFormat: 'of the hour',
      },
    ],
  },
  templating: { list: variables },
  panels: [
    panel('stat', 'Orders per minute', [0, 0, 4, 5], wave(84, 12, 'orders'), {}, { color: { mode: 'thresholds' } }),
    panel(
      'gauge',
      'Stock',
      [4, 0, 4, 5],
      `${wave(71, 5, 'stock')} unless stock < 0`,
      {},
      { unit: 'percent', min: 0, max: 100 },
    ),
    panel('bargauge', 'Queue', [8, 0, 8, 5], services(80, 9), {}, { unit: 'short' }),
    panel('piechart', 'Payments', [16, 0, 8, 5], services(50, 1)),
    panel('timeseries', 'Requests by service', [0, 5, 12, 8], services(120, 40), {}, { unit: 'reqps', ...stacked }),
    panel('timeseries', 'Duration', [12, 5, 12, 8], services(0.4, 0.1), {}, { unit: 's' }),
    panel('table', 'Services', [0, 13, 8, 7], services(70, 9), { transformations: [{ id: 'organize', options: { excludeByName: { Time: true }, renameByName: { service: 'Service', Value: 'Load' } } }] }, { custom: { cellOptions: { type: 'color-text' } } }), // prettier-ignore
    panel('state-timeline', 'Health', [8, 13, 8, 7], services(70, 40), {}, { mappings: [{ type: 'range', options: { from: 0, to: 40, result: { text: 'ok', color: 'green' } } }, { type: 'range', options: { from: 40, to: 500, result: { text: 'busy', color: 'orange' } } }] }), // prettier-ignore
    panel('heatmap', 'Sizes', [16, 13, 8, 7], services(120, 40), { options: { calculate: true } }),
    { id: 900, type: 'row', title: 'Closed', collapsed: true, gridPos: { x: 0, y: 20, w: 24, h: 1 }, panels: [panel('stat', 'Inside', [0, 21, 6, 4], 'vector(4711)')] }, // prettier-ignore
  ],
}

const toShop = { title: 'Shop of ${__series.name}', url: '/d/shop?var-service=${__field.labels.service}' }
const toSearch = { title: 'Search', url: 'https://example.org/?q=${__value.text}' }
const figures = {
  legend: { placement: 'right', displayMode: 'table', calcs: ['min', 'max', 'mean', 'sum', 'lastNotNull'] },
}

/** Options of panels, and a variable with many values. */
export const detailedDashboard = {
  uid: 'details',
  title: 'Details',
  time: { from: 'now-3h', to: 'now' },
  templating: {
    list: [{ name: 'pod', type: 'custom', query: Array.from({ length: 4000 }, (_, i) => `pod-${i}`).join(',') }],
  },
  panels: [
    panel('stat', 'Orders of $pod', [0, 0, 4, 4], wave(84, 12, 'orders'), {}, { links: [toShop] }),
    panel(
      'table',
      'Services',
      [4, 0, 5, 7],
      services(123456, 9),
      {},
      { unit: 'bytes', links: [toShop, toSearch], custom: { filterable: true } },
    ),
    panel('heatmap', 'Sizes', [9, 0, 15, 7], services(120, 40), {
      options: { calculate: true, color: { scheme: 'Oranges' } },
    }),
    panel(
      'timeseries',
      'Load',
      [0, 7, 14, 8],
      services(70, 60),
      { options: figures },
      { unit: 'Bps', links: [toShop], custom: { thresholdsStyle: { mode: 'line+area' } } },
    ),
    panel('timeseries', 'Narrow', [14, 7, 10, 8], services(70, 60), { options: figures }, { unit: 'Bps' }),
    panel('timeseries', 'Stock', [0, 15, 24, 30], 'stock{job="shop"}', { timeFrom: '1m' }),
  ],
}

export const hostileDashboard = {
  uid: 'hostile',
  title: markup,
  tags: [markup],
  panels: [
    panel('timeseries', markup, [0, 0, 12, 8], wave(1, 1, markup), {
      description: markup,
      links: [{ title: markup, url: 'javascript:alert(1)' }],
    }),
    panel('timeseries', 'Slow', [12, 0, 12, 8], wave(1, 1, slow), {
      fieldConfig: {
        defaults: {},
        overrides: [{ matcher: { id: 'byRegexp', options: '/^(a+)+$/' }, properties: [{ id: 'unit', value: 's' }] }],
      },
    }),
    panel(
      'table',
      'Links',
      [0, 8, 12, 5],
      wave(1, 1, markup),
      {},
      { links: [{ title: 'x', url: 'javascript:alert("${__value.text}")' }] },
    ),
    panel('text', '', [12, 8, 12, 5], '', {
      options: {
        mode: 'html',
        content: `<h1>Heading</h1>${markup}<a href="javascript:alert(1)">bad</a> <a href="https://example.org/">good</a><iframe src="https://example.org"></iframe><p style="position:fixed">${'$'}{x}</p>`,
      },
    }),
    panel('text', '', [0, 13, 12, 4], '', {
      options: {
        mode: 'markdown',
        content: `# Title\n\n- **one**\n- [two](javascript:alert(1))\n\nset online=3, \`<b>\` and [on](d/shop?\${__url_time_range})\n\n${markup}`,
      },
    }),
    panel('barchart', 'Columns', [12, 13, 6, 4], wave(3, 1, 'x')),
    panel('histogram', 'Histogram', [18, 13, 6, 4], wave(3, 1, 'x')),
    panel('alertlist', 'Alerts', [0, 17, 6, 4], ''),
    panel('dashlist', 'Dashboards', [6, 17, 6, 4], ''),
    panel('logs', 'Logs', [12, 17, 6, 4], '{a="b"}', { datasource: { type: 'loki', uid: 'x' } }),
    panel('timeseries', 'Mistake', [18, 17, 6, 4], 'sum('),
  ],
}
