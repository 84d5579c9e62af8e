// Samples of a real node exporter, for benchmarks that write them to servers.
import { setTimeout as sleep } from 'node:timers/promises'
import { freePort, Process, until } from '../processes.ts'

/** Returns the text of each scrape. */
export async function scrapeNodeExporter(count = 1, intervalMs = 0) {
  const address = `127.0.0.1:${await freePort()}`
  const exporter = new Process('prometheus-node-exporter', [`--web.listen-address=${address}`])
  const scrape = () =>
    until('the node exporter responds', async () => (await fetch(`http://${address}/metrics`)).text())
  try {
    const texts = []
    while (texts.length < count) {
      const [text] = await Promise.all([scrape(), sleep(intervalMs)])
      texts.push(text)
    }
    return texts
  } finally {
    await exporter.stop()
  }
}

export function* samplesIn(text) {
  for (const [, name, pairs = '', value] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
    const labels = Object.fromEntries(Array.from(pairs.matchAll(/(\w+)="([^"]+)"/g), (match) => match.slice(1)))
    yield { labels: { ...labels, __name__: name }, value: Number(value) || 0 }
  }
}
