// The OpenAPI document and the list of metrics, against a real server.
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { declaredMetrics, ownMetricName } from '../reference/declared-metrics.ts'
import { exchangeExamples } from '../reference/example-requests.ts'
import { withExampleServer } from '../reference/example-server.ts'
import { violations } from '../reference/exchange.ts'
import { natsMissing } from '../support/nats/server.ts'

const textAt = async (url: string): Promise<string> => (await fetch(url)).text()

/** Promhive's own families in an exposition. One without samples has no labels. */
function ownMetricsIn(exposition: string) {
  const families = exposition.matchAll(/^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n(\w.*)?/gm)
  return Array.from(families, ([, name, help, kind, sample = '']) => {
    return { name, help, kind, labels: sample.match(/\w+(?==")/g) ?? [] }
  }).filter(({ name }) => ownMetricName.test(name))
}

it.skipIf(natsMissing)('responses and metrics are as the reference describes them', { timeout: 240_000 }, async () => {
  await withExampleServer(async (server) => {
    const document = parse(await textAt(`${server.url}/api/v1/openapi.yaml`))
    expect(violations(document, await exchangeExamples(server))).toEqual([])

    const expositions = await Promise.all([server.url, server.alertmanagerUrl].map((url) => textAt(`${url}/metrics`)))
    const served = expositions.flatMap(ownMetricsIn)
    const declared = declaredMetrics()
    expect(served.length).toBeGreaterThan(70)
    for (const metric of served) {
      const expected = { ...metric, labels: expect.arrayContaining(metric.labels) }
      expect.soft(declared.find(({ name }) => name === metric.name)).toEqual(expected)
    }
  })
})
