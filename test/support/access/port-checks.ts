// Calls a port as a stranger, as a page of another site and as each role, and lists what differs from the decisions.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { request, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http'
import { connect as connectHttp2 } from 'node:http2'
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'

export const roles = ['viewer', 'sender', 'operator', 'admin'] as const
/** The Authorization header of each role. */
export type Logins = Readonly<Record<(typeof roles)[number], string>>

type Route = Readonly<{ method: string; path: string; isGrpc: boolean }>
type Answer = Readonly<{ status: number; headers: IncomingHttpHeaders; text: string }>

/** The roles that may use the routes of each section in route-decisions.txt. */
const rolesOfSection: Readonly<Record<string, readonly string[]>> = {
  anybody: ['stranger', ...roles],
  'every user': roles,
  viewers: ['viewer', 'operator', 'admin'],
  senders: ['sender', 'admin'],
  operators: ['operator', 'admin'],
  administrators: ['admin'],
  'other nodes': [],
}

/** The section for each `program METHOD path`. */
function readDecisions(): Map<string, string> {
  const decisions = new Map<string, string>()
  const text = readFileSync(new URL('route-decisions.txt', import.meta.url), 'utf8')
  for (const [, program, section, lines] of text.matchAll(/^\[(\w+): (.+)\]$([^[]*)/gm)) {
    for (const [, methods, path] of lines!.matchAll(/^([A-Z,]+) (\S+)$/gm))
      for (const method of methods!.split(',')) decisions.set(`${program} ${method} ${path}`, section!)
  }
  return decisions
}
const decisions = readDecisions()

/** Reads the body only of a refusal, because other responses may be endless. */
async function call(port: number, { method, path, isGrpc }: Route, headers: OutgoingHttpHeaders): Promise<Answer> {
  const url = path.replaceAll(/:\w+|\*$/g, 'x')
  if (isGrpc) return callGrpc(port, url.startsWith('/') ? url : `/${url}`, headers)

  const [response] = await once(request({ host: '127.0.0.1', port, method, path: url, headers }).end(), 'response')
  const text = response.statusCode === 403 ? Buffer.concat(await response.toArray()).toString() : ''
  response.destroy()
  return { status: response.statusCode, headers: response.headers, text }
}

async function callGrpc(port: number, path: string, { host, ...headers }: OutgoingHttpHeaders): Promise<Answer> {
  const session = connectHttp2(`http://127.0.0.1:${port}`)
  const pseudoHeaders = { ':method': 'POST', ':path': path, ...(host !== undefined && { ':authority': host }) }
  const stream = session.request({ ...pseudoHeaders, 'content-type': 'application/grpc', ...headers })
  const emptyMessage = new Uint8Array(5)
  const [received] = await once(stream.end(emptyMessage), 'response')
  const text = received[':status'] === 403 ? Buffer.concat(await stream.toArray()).toString() : ''
  session.destroy()
  return { status: received[':status'], headers: received, text }
}

async function routesAt(port: number): Promise<{ program: string; routes: Route[] }> {
  const response = await fetch(`http://127.0.0.1:${port}/`, { headers: { 'X-List-Routes': '1' } })
  const routes: Route[] = await response.json()
  const has = (wanted: string): boolean => routes.some(({ path }) => path === wanted)
  if (has('/api/v1/query')) return { program: 'server', routes }
  return { program: has('/api/v2/alerts') ? 'alertmanager' : 'pushgateway', routes }
}

/** These need more than a viewer's right, but change nothing by POST. */
const readingPaths = ['/debug/*', '/api/promhive/dashboard/draft']
const isChange = ({ method, path }: Route, section: string): boolean =>
  !['GET', 'HEAD', 'OPTIONS'].includes(method) &&
  !['anybody', 'every user', 'viewers'].includes(section) &&
  !readingPaths.includes(path)
/** A route that is switched off by a flag also responds with 403, but not with this text. */
const isRefused = ({ status, text }: Answer): boolean => status === 401 || text.includes('does not have the right')

const otherOrigin = { origin: 'http://other.example', 'sec-fetch-site': 'cross-site' }
/** A page whose name has been pointed at the server. */
const otherHost = { host: 'other.example', origin: 'http://other.example', 'sec-fetch-site': 'same-origin' }

/** @param logins null if only its address on loopback protects the port. */
export async function webPortFaults(port: number, logins: Logins | null): Promise<string[]> {
  const { program, routes } = await routesAt(port)
  const faults: string[] = []
  for (const route of routes) {
    const name = `${program} ${route.method} ${route.path}`
    const section = decisions.get(name)
    if (section === undefined) faults.push(`${name} is missing in route-decisions.txt`)
    else for await (const fault of routeFaults(port, route, section, logins)) faults.push(`${name}: ${fault}`)
  }
  return faults
}

async function* routeFaults(port: number, route: Route, section: string, logins: Logins | null) {
  const callers = {
    stranger: {},
    ...Object.fromEntries(roles.map((role) => [role, { authorization: logins?.[role] }])),
  }
  if (section === 'other nodes') {
    const { status } = await call(port, route, logins === null ? {} : { authorization: logins.admin })
    if (status < 400) yield `status ${status} without the secret of the nodes`
    return
  }

  for (const [role, headers] of logins === null ? [] : Object.entries(callers)) {
    const isAllowed = rolesOfSection[section]!.includes(role)
    // It would end the server
    if (isAllowed && route.path === '/-/quit' && route.method !== 'GET') continue
    // There, 401 asks for a token, or refuses the empty form
    if (route.path === '/login') continue
    const answer = await call(port, route, headers)
    if (isRefused(answer) === isAllowed) yield `status ${answer.status} for ${role}`
  }
  if (section === 'anybody') return

  // A browser sends the login that it knows with the requests of any page, but not to another name
  const fromOtherOrigin = await call(port, route, { ...otherOrigin, ...(logins && { authorization: logins.admin }) })
  if (isChange(route, section) && fromOtherOrigin.status !== 403)
    yield `status ${fromOtherOrigin.status} for another origin`
  // Browsers let no page read a response with `*` to a request with a login
  const allowedOrigin = fromOtherOrigin.headers['access-control-allow-origin']
  const isHarmless = allowedOrigin === '*' && logins !== null && !route.path.includes('/alertmanager/')
  if (allowedOrigin !== undefined && !isHarmless) yield `readable by the origin ${allowedOrigin}`

  const { status } = await call(port, route, otherHost)
  if (status !== 401 && status !== 403) yield `status ${status} for another host name`
}

/** Everything that the other side sends, until it closes the connection, or has answered. */
async function answerOf(socket: Socket, greeting: string, answered: RegExp): Promise<string> {
  let text = ''
  const { promise, resolve } = Promise.withResolvers<void>()
  socket.on('error', () => resolve()).on('close', () => resolve())
  socket.on('data', (data) => answered.test((text += data)) && resolve())
  socket.write(greeting)
  await promise
  socket.destroy()
  return text
}

/** Whether a client without a password or certificate is answered in the protocol of NATS or HTTP, also over TLS. */
export async function answersStrangers(port: number): Promise<boolean> {
  const address = { host: '127.0.0.1', port }
  const greetings = ['CONNECT {"verbose":false}\r\nPING\r\n', 'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n']
  const answered = /^(PONG|HTTP\/1\.1)/m
  for (const greeting of greetings) {
    for (const open of [() => connect(address), () => connectTls({ ...address, rejectUnauthorized: false })])
      if (answered.test(await answerOf(open(), greeting, answered))) return true
  }
  return false
}

/** Whether the port speaks TLS, and ends the handshake of a client without a certificate. */
export async function demandsCertificate(port: number): Promise<boolean> {
  const socket = connectTls({ host: '127.0.0.1', port, rejectUnauthorized: false }).resume()
  const error = await once(socket, 'close').then(
    () => null,
    (thrown: Error) => thrown,
  )
  return /certificate required/.test(String(error))
}
