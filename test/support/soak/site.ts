// The surroundings of one soak: names, certificates, mocks and the program. It exists only in the namespaces that
// test/bench/soak.test.ts makes, so mocks can take the names and ports of real services, and nothing else is reachable.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createSecureServer } from 'node:http2'
import { createServer as createHttpsServer } from 'node:https'
import { networkInterfaces } from 'node:os'
import { text } from 'node:stream/consumers'
import { Process, until } from '../processes.ts'
import { node, program } from '../server.ts'

/** Starts the work of one kind, which goes on until the end. Returns a function that counts its successful rounds. */
export type Soak = (site: Site) => Promise<() => Promise<number> | number>
export type Reading = Readonly<{ residentBytes: number; heapBytes: number; descriptors: number; timers: number }>

type MockRequest = Readonly<{ method: string; url: URL; headers: IncomingMessage['headers']; body: string }>
type MockResponse = Readonly<{ status: number; headers?: Readonly<Record<string, string>>; text?: string | Uint8Array }>

/** The rounds a second of work that runs on a schedule. */
export const rate = Number(process.env['RATE'] ?? 200)
export const programAddress = '127.0.0.1:9090'
const { SOAK_NODE = node, SOAK_LAUNCHER = program } = process.env

export class Site {
  readonly directory: string
  #program: Process | null = null

  constructor(directory: string) {
    const isIsolated = Object.keys(networkInterfaces()).join() === 'lo' && process.env['SOAK_NAMESPACES'] === '1'
    if (!isIsolated) throw new Error('a soak must be started by test/bench/soak.test.ts')
    this.directory = directory
    for (const name of ['hosts', 'resolv.conf']) execFileSync('mount', ['--bind', this.write(name, ''), `/etc/${name}`])
    this.addHosts([])
  }

  /** Returns the path. */
  write(name: string, content: string | object): string {
    const path = `${this.directory}/${name}`
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content))
    return path
  }

  /** Points the names at loopback, and issues a certificate for them. Replaces earlier names. */
  addHosts(names: readonly string[]): void {
    const hosts = ['localhost', ...names]
    this.write('hosts', hosts.map((host) => `127.0.0.1 ${host}\n`).join(''))

    const issue = (name: string, more: string) => {
      const args = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}.pem`
      execFileSync('openssl', `${args} ${more}`.split(' '), { cwd: this.directory, stdio: 'pipe' })
      return readFileSync(`${this.directory}/${name}.pem`, 'utf8')
    }
    const authority = '-addext basicConstraints=critical,CA:true'
    const alternativeNames = ['IP:127.0.0.1', ...hosts.map((host) => `DNS:${host}`)].join()
    issue('root', authority)
    const chain = [
      issue('first', `-CA root.pem -CAkey root.key ${authority}`),
      issue('second', `-CA first.pem -CAkey first.key ${authority}`),
      issue('leaf', `-CA second.pem -CAkey second.key -addext subjectAltName=${alternativeNames}`),
    ]
    this.write('chain.pem', chain.reverse().join(''))
  }

  /** A certificate with two intermediates, its key, and the root. */
  get tls() {
    const read = (name: string) => readFileSync(`${this.directory}/${name}`, 'utf8')
    return { cert: read('chain.pem'), key: read('leaf.key'), ca: read('root.pem') }
  }

  /** Every other response ends its connection, so that both new and reused connections are soaked. */
  async serve(protocol: 'http' | 'https' | 'h2', port: number, respond: (request: MockRequest) => MockResponse) {
    let responses = 0
    const onRequest = async (request: IncomingMessage, response: ServerResponse) => {
      const body = await text(request).catch(() => null)
      if (body === null) return
      const host = request.headers.host ?? request.headers[':authority']
      const url = new URL(`${protocol === 'http' ? 'http' : 'https'}://${host}${request.url}`)
      const reply = respond({ method: request.method!, url, headers: request.headers, body })

      responses++
      if (responses % 2 === 0) {
        if (protocol === 'h2') request.stream.session?.close()
        else response.setHeader('connection', 'close')
      }
      response.writeHead(reply.status, reply.headers).end(reply.text)
    }
    const { cert, key } = this.tls
    const create = { http: createServer, https: createHttpsServer, h2: createSecureServer }[protocol]
    const server = create({ cert, key }, (request, response) => void onRequest(request, response))
    await once(server.listen(port, '127.0.0.1'), 'listening')
  }

  async startServer(config: object, flags: readonly string[] = [], environment = {}): Promise<void> {
    await this.start(['serve', `--config.file=${this.write('prometheus.yml', config)}`, ...flags], environment)
    await until('the server is ready', () => this.#isRunning && this.log.includes('Server is ready'), 120_000)
  }

  /** The program gets none of this machine's variables, which may name proxies or credentials. */
  async start(args: readonly string[], environment: Readonly<Record<string, string>> = {}): Promise<void> {
    const variables = Object.entries({
      PATH: process.env['PATH'],
      HOME: this.directory,
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] ?? '',
      SSL_CERT_FILE: `${this.directory}/root.pem`,
      NODE_OPTIONS: `--import=${new URL('gauge.js', import.meta.url).href}`,
      ...environment,
    }).map((pair) => pair.join('='))
    const command = [SOAK_NODE, SOAK_LAUNCHER, ...args, `--web.listen-address=${programAddress}`]
    this.#program = new Process('env', ['-i', '-C', this.directory, ...variables, ...command])
    await until('the program listens', () => this.#program!.ended || this.log.includes('Listening on'), 120_000)
    if (!this.#isRunning) throw new Error('the program has ended')
  }

  get #isRunning(): boolean {
    return this.#program?.ended === false
  }

  get log(): string {
    return this.#program?.log ?? ''
  }

  /** The sum of the program's own series that begin with this text. */
  async metric(beginning: string): Promise<number> {
    const lines = (await (await fetch(`http://${programAddress}/metrics`)).text()).split('\n')
    const values = lines.filter((line) => line.startsWith(beginning)).map((line) => Number(line.split(' ').at(-1)))
    return values.reduce((sum, value) => sum + value, 0)
  }

  async read(): Promise<Reading> {
    const logLength = this.log.length
    this.#program!.signal('SIGUSR2')
    const [, reading] = await until(
      'the gauge is read',
      () => /^gauge (.*)\n/m.exec(this.log.slice(logLength)),
      120_000,
    )
    return JSON.parse(reading!)
  }

  async stop(): Promise<void> {
    await this.#program?.stop('SIGTERM', 60_000)
  }
}

/** Repeats a round in several loops, and returns a function that counts the rounds. It throws once a round has. */
export function repeat(round: () => Promise<void>, loops = 8): () => number {
  let rounds = 0
  let failure: unknown = null
  const loop = async () => {
    for (; ; rounds++) await round()
  }
  for (let i = 0; i < loops; i++) loop().catch((thrown: unknown) => (failure ??= thrown))
  return () => {
    if (failure !== null) throw failure
    return rounds
  }
}
