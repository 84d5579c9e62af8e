// Promhive's own part of the OpenAPI document, against the routes and the recorded examples.
import { expect, it } from 'vitest'
import { hostHandlers } from '../../../src/web/api/alertmanager/host-handlers.ts'
import { loginRoutes } from '../../../src/web/api/edge/access/login-routes.ts'
import { documentOf } from '../../../src/web/api/prometheus/openapi/document.ts'
import { ownTopics } from '../../../src/web/api/prometheus/openapi/own-paths.ts'
import { prometheusRoutes } from '../../../src/web/api/prometheus/prometheus-api.ts'
import { trialRoutes } from '../../../src/cli/try/assemble.ts'
import { recordedExamples, violations } from '../../reference/exchange.ts'
import { defaultApiOptions } from '../../../src/web/api/prometheus/options.ts'
import { FakeBackend } from '../../support/fake-api-backend.ts'

/** Stands for the dependencies of handlers, which are not called here. */
const unused = {}
const backend = Object.assign(new FakeBackend(), {
  cluster: unused,
  alertmanager: unused,
  trialRoutes: trialRoutes(unused, unused),
})
const routes = prometheusRoutes({
  options: { ...defaultApiOptions, externalUrl: 'http://localhost:9090' },
  backend,
  metrics: backend.registry,
  closing: new AbortController().signal,
})
const document = documentOf('3.1.0', 'http://localhost:9090/prom', '0', routes)

it('describes each of our routes with its methods and its right, and no other', () => {
  const keysOf = ({ right, methods, path }) => methods.map((method) => `${right} ${method} ${path}`)
  const ofServer = [...routes, ...loginRoutes(unused, { externalUrl: 'http://localhost:9090' })].flatMap(keysOf)
  const ofAlertmanager = [...hostHandlers(unused, unused, unused, unused).keys()]
  const all = [...ofServer, ...ofAlertmanager.map((key) => key.replace(' /', ' /alertmanager/'))]
  const own = new Set(all.filter((key) => /\/api\/(promhive|annotations|v1\/cluster)/.test(key)))

  const described = ownTopics.flatMap(({ operations }) => operations).flatMap(keysOf)
  expect(new Set(described)).toEqual(own)
})

it('gives our paths a base URL without /api/v1', () => {
  expect(document.paths['/api/promhive/limits'].servers).toEqual([{ url: 'http://localhost:9090/prom' }])
})

it('has examples in the manual that fit the schemas', () => {
  expect(violations(document, recordedExamples()), 'npm run reference -- --record').toEqual([])
})

it.each([
  { name: 'a missing field', change: { settled: undefined }, message: "required property 'settled'" },
  { name: 'an unknown field', change: { colour: 'red' }, message: 'must NOT have additional properties' },
  { name: 'a wrong type', change: { shards: [{ ready: [1], copying: [] }] }, message: '/ready/0 must be string' },
])('has schemas that reject $name', ({ change, message }) => {
  const example = recordedExamples().find(({ operation }) => operation === 'GET /api/v1/cluster')
  Object.assign(example.response.data, change)

  expect(violations(document, [example])).toEqual([expect.stringContaining(message)])
})
