// A Kubernetes API server on a port of its own, for whole programs; and the kubeconfig that leads there.
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { ServedResponse } from '../../../src/core/ports/simulated/http.ts'
import type { KubernetesApi } from './api.ts'

export type ServedApi = Readonly<{ url: string; kubeconfig: string; close: () => Promise<void> }>

export async function serveKubernetes(api: Pick<KubernetesApi, 'handler'>): Promise<ServedApi> {
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const pieces: Buffer[] = []
    for await (const piece of request) pieces.push(piece as Buffer)
    const headers = Object.fromEntries(Object.entries(request.headers).map(([name, value]) => [name, String(value)]))
    const url = new URL(request.url ?? '/', 'http://api')
    const method = request.method as 'GET' | 'POST'
    await answer(
      response,
      api.handler({ method, url, headers, body: pieces.length === 0 ? undefined : Buffer.concat(pieces), from: '' }),
    )
  }
  const server = createServer((request, response) => void serve(request, response))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return {
    url,
    kubeconfig: JSON.stringify({
      'current-context': 'test',
      contexts: [{ name: 'test', context: { cluster: 'test' } }],
      clusters: [{ name: 'test', cluster: { server: url } }],
    }),
    async close() {
      server.closeAllConnections()
      await new Promise((resolve) => server.close(resolve))
    },
  }
}

async function answer(response: ServerResponse, { status, headers = {}, body, stream }: ServedResponse): Promise<void> {
  response.writeHead(status, headers as Record<string, string>)
  if (stream === undefined) return void response.end(body)
  response.flushHeaders()
  try {
    for await (const piece of stream) {
      if (response.destroyed) return
      response.write(piece)
    }
    response.end()
  } catch {
    response.destroy()
  }
}
