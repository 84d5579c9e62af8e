// One metrics library under load, in a process of its own:
// `node --expose-gc client-load.ts <library> <series>` prints what it costs as JSON.
// Each figure is the best of several rounds, in CPU time, because other programs run beside it.
import client from 'prom-client'
import { Registry } from '../../src/library/client.ts'

export type ClientCosts = Readonly<{
  incNs: number
  observeNs: number
  exposeMs: number
  /** Allocated by one exposition, what it gives included; without collections in between. */
  exposeBytes: number
  bytesPerSeries: number
  bodyBytes: number
}>

const labelNames = ['method', 'status', 'path'] as const
type Labels = Readonly<Record<(typeof labelNames)[number], string>>
type Library = {
  inc: (labels: Labels, by: number) => void
  observe: (labels: Labels, value: number) => void
  expose: () => Promise<Readonly<{ length: number }>>
}

const libraries: Readonly<Record<string, () => Library>> = {
  'prom-client'() {
    const register = new client.Registry()
    const counter = new client.Counter({ name: 'requests_total', help: 'R.', labelNames, registers: [register] })
    const histogram = new client.Histogram({ name: 'seconds', help: 'S.', labelNames, registers: [] })
    return {
      inc: (l, by) => counter.inc(l, by),
      observe: (l, value) => histogram.observe(l, value),
      expose: () => register.metrics(),
    }
  },
  promhive() {
    const registry = new Registry()
    const counter = registry.counter({ name: 'requests_total', help: 'R.', labels: labelNames })
    const histogram = new Registry().histogram({ name: 'seconds', help: 'S.', labels: labelNames })
    return {
      inc: (l, by) => counter.inc(l, by),
      observe: (l, value) => histogram.observe(l, value),
      expose: async () => (await registry.expose()).body,
    }
  },
}

/** Twice: buffers of the first are given back by the second. */
const collect = (): void => {
  globalThis.gc!()
  globalThis.gc!()
}
const bytesInUse = (): number => {
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}
const cpuMs = (): number => {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

const [name = 'promhive', seriesText = '1000'] = process.argv.slice(2)
const series = Number(seriesText)
const { inc, observe, expose } = libraries[name]!()
const methods = ['GET', 'POST']
const statuses = ['200', '201', '301', '404', '500']
const paths = Array.from({ length: Math.ceil(series / 10) }, (_, i) => `/api/v1/item/${i}`)
const labelsOf = (i: number): Labels => ({
  method: methods[i % 2]!,
  status: statuses[(i >> 1) % 5]!,
  path: paths[Math.floor(i / 10) % paths.length]!,
})

collect()
const before = bytesInUse()
for (let i = 0; i < series; i++) inc(labelsOf(i), i)
collect()
const bytesPerSeries = (bytesInUse() - before) / series

async function best(rounds: number, run: () => unknown): Promise<number> {
  let least = Infinity
  for (let i = 0; i < rounds; i++) {
    collect()
    const start = cpuMs()
    await run()
    least = Math.min(least, cpuMs() - start)
  }
  return least
}
const calls = series * 2
// a thousand series, as many as a program keeps busy
const incMs = await best(8, () => {
  for (let i = 0; i < calls; i++) inc(labelsOf(i % 1_000), 1)
})
const observeMs = await best(8, () => {
  for (let i = 0; i < calls; i++) observe(labelsOf(i % 1_000), i % 12)
})
let bodyBytes = 0
let exposeBytes = 0
const exposeMs = await best(8, async () => {
  const start = bytesInUse()
  const { length } = await expose()
  exposeBytes = bytesInUse() - start
  bodyBytes = length
})
const costs: ClientCosts = {
  incNs: (incMs * 1e6) / calls,
  observeNs: (observeMs * 1e6) / calls,
  exposeMs,
  exposeBytes,
  bytesPerSeries,
  bodyBytes,
}
console.log(JSON.stringify(costs))
