import { expect, it } from 'vitest'
import { applicableChanges } from '../../../src/config/version-changes/applicable.ts'

const changesOf = ({ version = '2.42.0+ds', features = [], config = {}, query = 'up' }) =>
  applicableChanges({ version, features, configYaml: JSON.stringify(config), queries: [{ name: 'rule', query }] })
const job = (settings, global = {}) => ({ global, scrape_configs: [{ job_name: 'a', ...settings }] })
const dropping = (regex) =>
  job({ metric_relabel_configs: [{ source_labels: ['__name__', 'le'], regex, action: 'drop' }] })
const portless = { static_configs: [{ targets: ['host'] }] }
const native = ['native-histograms']

it.each([
  { name: 'a whole bound', query: 'a{le="1"}', ids: ['bounds'] },
  { name: 'an excluded bound', query: 'a{quantile!="1"}', ids: ['bounds'] },
  { name: 'a whole bound among others', query: 'a{le=~"0.5|1"}', ids: ['bounds'] },
  { name: 'a bound that gets an exponent', query: 'a{le="1000000.0"}', ids: ['bounds'] },
  { name: 'both spellings of a bound', query: 'a{le=~"1(\\\\.0)?"}', ids: [] },
  { name: 'bounds that stay', query: 'a{le="0.5"} / a{le="+Inf"} / a{le="1.0"} / a{le="1e+06"}', ids: [] },
  { name: 'a whole bound in version 3', version: '3.0.0', query: 'a{le="1"}', ids: [] },
  { name: 'relabeling of a whole bound', config: dropping('a;(0.05|2)'), ids: ['bounds'] },
  { name: 'relabeling of both spellings', config: dropping('a;(0.05|2)(\\.0)?'), ids: [] },
  { name: 'holt_winters', query: 'holt_winters(a[1h], 0.5, 0.5)', ids: ['holtWinters'] },
  { name: 'a metric named holt_winters', query: 'holt_winters', ids: [] },
  { name: 'a rate of one step', query: 'rate(a[1m:1m])', ids: ['openRanges'] },
  { name: 'a rate of two steps', query: 'rate(a[2m:1m])', ids: [] },
  { name: 'a target without a port', config: job(portless), ids: ['defaultPort'] },
  { name: 'a probed address', config: job({ ...portless, relabel_configs: [{ target_label: 'instance' }] }), ids: [] },
  {
    name: 'the old key for classic histograms',
    config: job({ scrape_classic_histograms: true }),
    ids: ['classicHistograms'],
  },
  { name: 'native histograms by flag', version: '3.8.1', features: native, config: job({}), ids: ['nativeHistograms'] },
  {
    name: 'native histograms by setting',
    features: native,
    config: job({}, { scrape_native_histograms: true }),
    ids: [],
  },
  { name: 'a receiver by feature', features: ['remote-write-receiver'], ids: ['remoteWriteFeature'] },
  { name: 'a dollar sign', config: { global: { external_labels: { a: '$b', c: '$$d' } } }, ids: ['externalLabels'] },
  { name: 'the old API', config: { alerting: { alertmanagers: [{ api_version: 'v1' }] } }, ids: ['alertmanagerV1'] },
])('$name: $ids', ({ ids, ...server }) => {
  const certain = changesOf(server).filter(({ effect }) => effect !== 'possible')
  expect(certain.map(({ id }) => id)).toEqual(ids)
})

it('names what depends on the targets, until the remedies are applied', () => {
  expect(changesOf({ config: job({}) })).toMatchObject([{ id: 'utf8Names' }, { id: 'contentType' }])
  const config = job(
    { fallback_scrape_protocol: 'PrometheusText0.0.4' },
    { metric_name_escaping_scheme: 'underscores' },
  )
  expect(changesOf({ config })).toEqual([])
})
