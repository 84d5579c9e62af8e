// OpenTelemetry's own SDK sends to the server, as protobuf and as JSON.
import { OTLPMetricExporter as JsonExporter } from '@opentelemetry/exporter-metrics-otlp-http'
import { OTLPMetricExporter as ProtobufExporter } from '@opentelemetry/exporter-metrics-otlp-proto'
import { MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { ServerHome, type Server } from '../support/server.ts'

const home = new ServerHome({ config: '', flags: ['--web.enable-otlp-receiver'] })
let server: Server
beforeAll(async () => {
  server = await home.start()
})
afterAll(async () => {
  await server?.stop()
  home.remove()
})

it.each([
  ['protobuf', ProtobufExporter],
  ['JSON', JsonExporter],
])('%s', async (format, Exporter) => {
  const exporter = new Exporter({ url: `${server.url}/api/v1/otlp/v1/metrics` })
  const provider = new MeterProvider({
    readers: [new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: 3_600_000 })],
  })
  const meter = provider.getMeter('shop')
  meter.createCounter('orders', { unit: 'By' }).add(3, { format, country: '日本' })
  meter.createHistogram('wait', { unit: 's' }).record(0.7, { format })
  await provider.forceFlush()
  await provider.shutdown()
  expect(await server.value(`orders_bytes_total{format="${format}",country="日本"}`)).toBe(3)
  expect(await server.value(`histogram_quantile(1, wait_seconds_bucket{format="${format}"})`)).toBe(5)
  expect(await server.value(`wait_seconds_sum{format="${format}"}`)).toBe(0.7)
})
