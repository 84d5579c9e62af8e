// A process of its own: serves a small target, asks a server for its health every 100 ms, and a thread that does
// nothing else at the same moment, for what the machine itself makes of a request.
// A line of JSON each: [time, ms of the server, ms of the idle thread]; first the port of the target.
import { createServer, get } from 'node:http'
import type { AddressInfo } from 'node:net'
import { isMainThread, parentPort, Worker } from 'node:worker_threads'

if (isMainThread) {
  const target = createServer((_, response) =>
    response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(`steady ${Date.now()}\n`),
  )
  target.listen(0, '127.0.0.1', () => console.log((target.address() as AddressInfo).port))
  const idle = new Worker(new URL(import.meta.url))
  idle.once('message', (port: number) => {
    process.stdin.setEncoding('utf8').once('data', (line: string) => {
      setInterval(() => {
        const at = Date.now()
        void Promise.all([ask(`${line.trim()}/-/healthy`), ask(`http://127.0.0.1:${port}/`)]).then((both) =>
          console.log(JSON.stringify([at, ...both])),
        )
      }, 100)
    })
  })
} else {
  const server = createServer((_, response) => response.end('ok'))
  server.listen(0, '127.0.0.1', () => parentPort!.postMessage((server.address() as AddressInfo).port))
}

/** Milliseconds to the end of the answer, on a connection of its own; 60,000 where there is none. */
function ask(url: string): Promise<number> {
  const start = performance.now()
  return new Promise((resolve) => {
    const request = get(url, { agent: false }, (response) => {
      response.resume().once('end', () => resolve(response.statusCode === 200 ? performance.now() - start : 60_000))
    })
    request.once('error', () => resolve(60_000))
  })
}
