// Serves the output of a real exporter as many targets, compressed as the exporter sent it, and over TLS if the
// exporter uses that.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import { buffer } from 'node:stream/consumers'

const protobuf = 'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited'

function selfSigned() {
  const argv = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', '/CN=relay', '-keyout', '-']
  const pem = execFileSync('openssl', argv, { stdio: ['ignore', 'pipe', 'ignore'] })
  return { key: pem, cert: pem }
}

/** Fetches the exporter once in each interval. */
export async function startRelay({ url, token, intervalMs, usesProtobuf }) {
  const scheme = new URL(url).protocol.slice(0, -1)
  const transport = { http, https }[scheme]
  const accept = usesProtobuf ? protobuf : 'text/plain;version=0.0.4'
  const headers = { accept, 'accept-encoding': 'gzip', ...(token && { authorization: `Bearer ${token}` }) }
  let page
  const refresh = async () => {
    const [response] = await once(transport.get(url, { headers, agent: false, rejectUnauthorized: false }), 'response')
    if (response.statusCode !== 200) throw new Error(`${url}: status ${response.statusCode}`)
    const kept = Object.entries(response.headers).filter(
      ([name]) => name === 'content-type' || name === 'content-encoding',
    )
    page = { body: await buffer(response), headers: Object.fromEntries(kept) }
  }
  await refresh()
  const timer = setInterval(() => void refresh(), intervalMs)
  const options = { keepAliveTimeout: 300_000, ...(scheme === 'https' && selfSigned()) }
  const server = transport.createServer(options, (_, response) => response.writeHead(200, page.headers).end(page.body))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    scheme,
    address: `127.0.0.1:${server.address().port}`,
    stop() {
      clearInterval(timer)
      server.close().closeAllConnections()
    },
  }
}
