// What only the real HTTP client has: TLS, proxies, credential files, OAuth2, Unix sockets, connections that are kept.
import { createPublicKey, generateKeyPairSync, verify, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type RequestListener, type Server } from 'node:http'
import { createSecureServer } from 'node:http2'
import { createServer as createTlsServer } from 'node:https'
import {
  connect,
  createServer as createTcpServer,
  type AddressInfo,
  type Server as TcpServer,
  type Socket,
} from 'node:net'
import { networkInterfaces, tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { isUnsent } from '../../../src/core/ports/http-request.ts'
import {
  defaultTlsOptions,
  defaultHttpClientOptions,
  type HttpClientOptions,
  type OAuth2Options,
} from '../../../src/core/model/http-options.ts'
import { nodeHttp } from '../../../src/core/ports/node/http/http.ts'
import type { HttpResponse, HttpClient, HttpRequest } from '../../../src/core/ports/http.ts'
import {
  caCertificate,
  clientCertificate,
  clientKey,
  serverCertificate,
  serverKey,
} from '../../support/certificates.ts'
import { oldTlsServer } from '../../support/net/old-tls.ts'
import {
  intermediateCertificate,
  lowerCertificate,
  lowerKey,
  shortCertificate,
  shortKey,
} from '../../support/odd-certificates.ts'

const directory = mkdtempSync(join(tmpdir(), 'promhive-http-'))
const ends: (() => void)[] = [() => rmSync(directory, { recursive: true })]
afterAll(() => ends.forEach((end) => end()))

async function listen(server: TcpServer | Server, where: number | string = 0): Promise<number> {
  await new Promise<void>((resolve) =>
    typeof where === 'number' ? server.listen(where, '127.0.0.1', resolve) : server.listen(where, resolve),
  )
  const sockets = new Set<Socket>()
  server.on('connection', (socket: Socket) => sockets.add(socket))
  ends.push(() => (sockets.forEach((socket) => socket.destroy()), server.close()))
  return typeof where === 'number' ? (server.address() as AddressInfo).port : 0
}
const plain = (handler: RequestListener): Promise<number> => listen(createServer(handler))

function client(options: Partial<HttpClientOptions> = {}, environment: Record<string, string> = {}): HttpClient {
  const made = nodeHttp({ environment, userAgent: 'promhive-test' }).client({ ...defaultHttpClientOptions, ...options })
  ends.push(() => void made.close())
  return made
}
const get = (from: HttpClient, url: string, request: Partial<HttpRequest> = {}): Promise<HttpResponse> =>
  from.request({ method: 'GET', url, timeoutMs: 30_000, bodyBytesMax: 0, ...request })
const text = (answer: HttpResponse): string => Buffer.from(answer.body).toString()

describe('TLS', () => {
  const server = (extra: object = {}): Promise<number> =>
    listen(
      createTlsServer({ cert: serverCertificate, key: serverKey, ...extra }, (request, response) => {
        const socket = request.socket as Socket & {
          getProtocol(): string
          getPeerCertificate(): { subject?: { CN: string } }
          servername: string
        }
        response.end(
          `${socket.getProtocol()} ${socket.getPeerCertificate().subject?.CN ?? 'nobody'} ${socket.servername}`,
        )
      }),
    )

  it.each([
    ['an unknown authority', {}, /tls: failed to verify certificate: x509: certificate signed by unknown authority$/],
    [
      'a certificate that is not the known one',
      { knownCertificate: '00:11' },
      /the certificate is not the one that was expected/,
    ],
    [
      'another name',
      { ca: caCertificate, serverName: 'other.test' },
      /tls: failed to verify certificate: x509: .*other\.test/,
    ],
    ['too old a version', { ca: caCertificate, maxVersion: 'TLS12' }, /tls/],
    ['a CA that is none', { ca: 'nonsense' }, /unable to use specified CA cert inline/],
    ['an empty CA file', { caFile: '/dev/null' }, /unable to use specified CA cert file/],
    [
      'a CA file that is missing',
      { caFile: '/no/such/ca.pem' },
      /unable to read CA cert: unable to read file \/no\/such\/ca\.pem: no such file or directory/,
    ],
    [
      'a key that is none',
      { ca: caCertificate, cert: clientCertificate, key: 'nonsense' },
      /unable to use specified client cert \(inline\) & key \(inline\)/,
    ],
  ] as const)('refuses %s', async (what, tls, message) => {
    const port = await server(what === 'too old a version' ? { minVersion: 'TLSv1.3' } : {})
    await expect(get(client({ tls: { ...defaultTlsOptions, ...tls } }), `https://127.0.0.1:${port}/`)).rejects.toThrow(
      message,
    )
  })

  it.each([
    ['its CA', { ca: caCertificate }, /^TLSv1\.3 nobody/],
    ['a server name', { ca: caCertificate, serverName: 'promhive.test' }, /promhive\.test$/],
    [
      'a known certificate',
      { knownCertificate: new X509Certificate(serverCertificate).fingerprint256, serverName: 'other.test' },
      /^TLSv1\.3/,
    ],
    ['another one that an authority vouches for', { knownCertificate: '00:11', ca: caCertificate }, /^TLSv1\.3/],
    ['no verification', { insecureSkipVerify: true }, /^TLSv1\.3/],
    ['a version', { ca: caCertificate, minVersion: 'TLS12', maxVersion: 'TLS12' }, /^TLSv1\.2/],
  ] as const)('accepts %s', async (_, tls, seen) => {
    expect(
      text(await get(client({ tls: { ...defaultTlsOptions, ...tls } }), `https://127.0.0.1:${await server()}/`)),
    ).toMatch(seen)
  })

  const lower = { cert: lowerCertificate, key: lowerKey }
  const short = { cert: shortCertificate, key: shortKey, ciphers: 'DEFAULT@SECLEVEL=1' }
  const old = { minVersion: 'TLSv1', ciphers: 'DEFAULT@SECLEVEL=0' }
  it.each([
    ['an intermediate authority alone', lower, { ca: intermediateCertificate }, /^TLSv1\.3/],
    ["the server's own certificate alone", lower, { ca: lowerCertificate }, /^TLSv1\.3/],
    ['an RSA key of 1,024 bits', short, { ca: shortCertificate }, /^TLSv1\.3/],
    ['a client whose key is short', {}, { ca: caCertificate, cert: shortCertificate, key: shortKey }, /^TLSv1\.3/],
    ['TLS 1.0', { ...old, maxVersion: 'TLSv1' }, { ca: caCertificate, minVersion: 'TLS10' }, /^TLSv1 /],
    ['TLS 1.1', { ...old, maxVersion: 'TLSv1.1' }, { ca: caCertificate, minVersion: 'TLS11' }, /^TLSv1\.1/],
    ['the newest version where old ones may be', {}, { ca: caCertificate, minVersion: 'TLS10' }, /^TLSv1\.3/],
  ] as const)('as Go does, accepts %s', async (_, serving, tls, seen) => {
    const port = await server(serving)
    expect(text(await get(client({ tls: { ...defaultTlsOptions, ...tls } }), `https://127.0.0.1:${port}/`))).toMatch(
      seen,
    )
  })

  it('shows a client certificate, and another one when the files change', async () => {
    const port = await server({ ca: caCertificate, requestCert: true, rejectUnauthorized: false })
    const certFile = join(directory, 'cert.pem')
    const keyFile = join(directory, 'key.pem')
    writeFileSync(certFile, clientCertificate)
    writeFileSync(keyFile, clientKey)
    const own = client({ tls: { ...defaultTlsOptions, ca: caCertificate, certFile, keyFile } })
    expect(text(await get(own, `https://127.0.0.1:${port}/`))).toContain(' client ')
    writeFileSync(certFile, serverCertificate)
    writeFileSync(keyFile, serverKey)
    utimesSync(certFile, 1, 2)
    expect(text(await get(own, `https://127.0.0.1:${port}/`))).toContain(' server ')
  })

  it('speaks HTTP/2 where both sides can and it is enabled', async () => {
    const h2 = createSecureServer(
      { cert: serverCertificate, key: serverKey, allowHTTP1: true },
      (request, response) => {
        response.end(request.httpVersion)
      },
    )
    const port = await listen(h2 as unknown as TcpServer)
    const tls = { ...defaultTlsOptions, ca: caCertificate }
    expect(text(await get(client({ tls, enableHttp2: false }), `https://127.0.0.1:${port}/`))).toBe('1.1')
    expect(text(await get(client({ tls, enableHttp2: true }), `https://127.0.0.1:${port}/`))).toBe('2.0')
  })

  it('says when the other side speaks plain HTTP', async () => {
    const port = await plain((_, response) => response.end())
    await expect(get(client({ tls: defaultTlsOptions }), `https://127.0.0.1:${port}/`)).rejects.toThrow(
      'http: server gave HTTP response to HTTPS client',
    )
  })
})

describe('proxies', () => {
  /** An HTTP proxy for plain requests and CONNECT; remembers what it was asked. */
  async function proxy(answer = 200): Promise<{ port: number; seen: string[] }> {
    const seen: string[] = []
    const server = createServer((request, response) => {
      seen.push(
        `${request.method} ${request.url} host=${request.headers.host} auth=${request.headers['proxy-authorization']}`,
      )
      response.end('through the proxy')
    })
    server.on('connect', (request: IncomingMessage, socket: Socket) => {
      seen.push(`CONNECT ${request.url} auth=${request.headers['proxy-authorization']} x=${request.headers['x-proxy']}`)
      if (answer !== 200) return socket.end(`HTTP/1.1 ${answer} Proxy Authentication Required\r\n\r\n`)
      const upstream = connect(Number(request.url!.split(':')[1]), '127.0.0.1', () => {
        socket.write('HTTP/1.1 200 Connection established\r\n\r\n')
        socket.pipe(upstream).pipe(socket)
      })
      upstream.on('error', () => socket.destroy())
      socket.on('error', () => upstream.destroy())
      return undefined
    })
    return { port: await listen(server), seen }
  }
  const secure = (): Promise<number> =>
    listen(createTlsServer({ cert: serverCertificate, key: serverKey }, (_, response) => response.end('secret')))

  it('asks for plain URLs whole', async () => {
    const { port, seen } = await proxy()
    const answer = await get(
      client({ proxyUrl: `http://u:p%40@127.0.0.1:${port}` }),
      'http://target.test:9100/metrics?a=b',
    )
    expect(text(answer)).toBe('through the proxy')
    expect(seen).toEqual(['GET http://target.test:9100/metrics?a=b host=target.test:9100 auth=Basic dTpwQA=='])
  })

  it('tunnels https with CONNECT, its headers and credentials', async () => {
    const { port, seen } = await proxy()
    const target = await secure()
    const own = client({
      proxyUrl: `http://u:p@127.0.0.1:${port}`,
      proxyConnectHeader: { 'X-Proxy': ['yes'] },
      tls: { ...defaultTlsOptions, ca: caCertificate },
    })
    expect(text(await get(own, `https://localhost:${target}/`))).toBe('secret')
    expect(seen).toEqual([`CONNECT localhost:${target} auth=Basic dTpw x=yes`])
  })

  it('says why a tunnel was refused, and that the proxy cannot be reached', async () => {
    const { port } = await proxy(407)
    const tls = { ...defaultTlsOptions, ca: caCertificate }
    await expect(get(client({ proxyUrl: `http://127.0.0.1:${port}`, tls }), 'https://localhost:1/')).rejects.toThrow(
      'Get "https://localhost:1/": Proxy Authentication Required',
    )
    await expect(get(client({ proxyUrl: 'http://127.0.0.1:1', tls }), 'https://localhost:1/')).rejects.toThrow(
      'proxyconnect tcp: dial tcp 127.0.0.1:1: connect: connection refused',
    )
  })

  it('marks a request as unsent if its server or proxy cannot be reached, but not if the response is lost', async () => {
    const rude = await plain((request) => request.socket.destroy())
    const wasUnsent = (response: Promise<unknown>) => response.then(() => 'no error', isUnsent)

    expect(await wasUnsent(get(client({}), 'http://127.0.0.1:1/'))).toBe(true)
    expect(await wasUnsent(get(client({ proxyUrl: 'http://127.0.0.1:1' }), 'http://localhost:1/'))).toBe(true)
    expect(await wasUnsent(get(client({}), `http://127.0.0.1:${rude}/`))).toBe(false)
  })

  it('leaves out what no_proxy lists, and takes proxies from the environment', async () => {
    const { port, seen } = await proxy()
    const direct = await plain((_, response) => response.end('direct'))
    const url = `http://127.0.0.1:${direct}/`
    expect(
      text(await get(client({ proxyUrl: `http://127.0.0.1:${port}`, noProxy: '10.0.0.0/8,example.com' }), url)),
    ).toBe('direct')
    const environment = { http_proxy: `127.0.0.1:${port}`, NO_PROXY: 'skipped.test' }
    expect(text(await get(client({ proxyFromEnvironment: true }, environment), 'http://elsewhere.test/'))).toBe(
      'through the proxy',
    )
    expect(text(await get(client({ proxyFromEnvironment: true }, environment), url))).toBe('direct')
    expect(seen.length).toBe(1)
  })

  it('sends a direct request past proxy_url', async () => {
    const { port } = await proxy()
    const url = `http://127.0.0.1:${await plain((_, response) => response.end('direct'))}/`
    const proxied = client({ proxyUrl: `http://127.0.0.1:${port}` })
    const request = { method: 'GET', url, timeoutMs: 30_000, bodyBytesMax: 0 } as const

    expect(text(await proxied.request(request))).toBe('through the proxy')
    expect(text(await proxied.request({ ...request, isDirect: true }))).toBe('direct')
  })

  it('speaks SOCKS5 with a name and a password', async () => {
    const target = await plain((_, response) => response.end('by socks'))
    const seen: string[] = []
    const server = createTcpServer((socket) => {
      let step = 0
      socket.on('error', () => {})
      socket.on('data', (data: Buffer) => {
        if (step === 0) socket.write(Buffer.from([5, 2]))
        else if (step === 1) {
          const user = data.subarray(2, 2 + data[1]!).toString()
          seen.push(`${user}:${data.subarray(3 + data[1]!).toString()}`)
          socket.write(Buffer.from([1, 0]))
        } else if (step === 2) {
          seen.push(data.subarray(5, 5 + data[4]!).toString())
          const upstream = connect(data.readUInt16BE(5 + data[4]!), '127.0.0.1', () => {
            socket.removeAllListeners('data')
            socket.write(Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]))
            socket.pipe(upstream).pipe(socket)
          })
          upstream.on('error', () => socket.destroy())
        }
        step++
      })
    })
    const port = await listen(server)
    expect(
      text(await get(client({ proxyUrl: `socks5://me:pw@127.0.0.1:${port}` }), `http://target.test:${target}/`)),
    ).toBe('by socks')
    expect(seen).toEqual(['me:pw', 'target.test'])
  })
})

describe('credentials', () => {
  it('reads files when they are used', async () => {
    const port = await plain((request, response) =>
      response.end(`${request.headers.authorization} ${request.headers['x-key']}`),
    )
    const password = join(directory, 'password')
    const key = join(directory, 'key')
    const own = client({
      basicAuth: { username: 'u', usernameFile: '', password: '', passwordFile: password },
      httpHeaders: { 'X-Key': { values: [], secrets: [], files: [key] } },
    })
    const url = `http://127.0.0.1:${port}/`
    await expect(get(own, url)).rejects.toMatchObject({
      code: 'CONFIG_INVALID',
      message: `Get "${url}": unable to read headers file: unable to read file ${key}: no such file or directory`,
    })
    writeFileSync(password, 'one\n')
    writeFileSync(key, ' k \n')
    expect(text(await get(own, url))).toBe(`Basic ${btoa('u:one')} k`)
    writeFileSync(password, 'two')
    utimesSync(password, 1, 2)
    expect(text(await get(own, url))).toBe(`Basic ${btoa('u:two')} k`)
  })

  it('sends the bytes of the files, whatever their encoding', async () => {
    const seen: string[] = []
    const port = await plain((request, response) => response.end(void seen.push(request.headers.authorization!)))
    const file = (name: string, bytes: string): string => {
      writeFileSync(join(directory, name), Buffer.from(bytes, 'latin1'))
      return join(directory, name)
    }
    const url = `http://127.0.0.1:${port}/`
    await get(
      client({
        basicAuth: { username: 'u', usernameFile: '', password: '', passwordFile: file('latin1', 'geh\xfcim\n') },
      }),
      url,
    )
    // ends in a byte that is white space in Latin-1
    const token = Buffer.from('voilà').toString('latin1')
    await get(
      client({ authorization: { type: 'Bearer', credentials: '', credentialsFile: file('utf8', `\t${token} \n`) } }),
      url,
    )
    const wide = `\xff\xfe${Buffer.from('pä\r\n', 'utf16le').toString('latin1')}`
    for (const bytes of [wide, '\xef\xbb\xbfp\xc3\xa4'])
      await get(
        client({
          authorization: { type: 'Bearer', credentials: '', credentialsFile: file(`marked${bytes.length}`, bytes) },
        }),
        url,
      )
    await get(client(), `http://u:%e4@127.0.0.1:${port}/`)
    expect(seen).toEqual([
      `Basic ${Buffer.from('u:geh\xfcim', 'latin1').toString('base64')}`,
      `Bearer ${token}`,
      'Bearer p\xc3\xa4',
      'Bearer p\xc3\xa4',
      `Basic ${Buffer.from('u:\xe4', 'latin1').toString('base64')}`,
    ])
  })

  const oauth: OAuth2Options = {
    clientId: 'id', clientSecret: 's/1', clientSecretFile: '', grantType: 'client_credentials', clientCertificateKey: '', clientCertificateKeyFile: '',
    clientCertificateKeyId: '', signatureAlgorithm: '', iss: '', audience: '', claims: {}, scopes: ['a', 'b'], tokenUrl: '', endpointParams: { tenant: 't' },
  } // prettier-ignore
  /** A token server and a target that shows what it got. */
  async function world(
    issue: (
      form: URLSearchParams,
      authorization: string | undefined,
    ) => { status?: number; body: string; type?: string },
  ) {
    const forms: URLSearchParams[] = []
    const tokens = await plain((request, response) => {
      let body = ''
      request.on('data', (chunk) => (body += chunk))
      request.on('end', () => {
        const form = new URLSearchParams(body)
        forms.push(form)
        const { status = 200, body: answer, type = 'application/json' } = issue(form, request.headers.authorization)
        response.writeHead(status, { 'content-type': type }).end(answer)
      })
    })
    const target = await plain((request, response) => response.end(request.headers.authorization))
    return { forms, tokenUrl: `http://127.0.0.1:${tokens}/token`, url: `http://127.0.0.1:${target}/` }
  }

  it('fetches a token once, with the secret in the header, and again before it ends', async () => {
    let issued = 0
    const { forms, tokenUrl, url } = await world((_, authorization) =>
      authorization === `Basic ${btoa('id:s%2F1')}`
        ? {
            body: JSON.stringify({
              access_token: `t${++issued}`,
              token_type: 'bearer',
              expires_in: issued === 1 ? 3600 : 5,
            }),
          }
        : { status: 401, body: 'no' },
    )
    const own = client({ oauth2: { ...oauth, tokenUrl } })
    expect((await Promise.all([get(own, url), get(own, url)])).map(text)).toEqual(['Bearer t1', 'Bearer t1'])
    expect(text(await get(own, url))).toBe('Bearer t1')
    expect(Object.fromEntries(forms[0]!)).toEqual({ grant_type: 'client_credentials', scope: 'a b', tenant: 't' })
    const short = client({ oauth2: { ...oauth, tokenUrl } })
    expect(text(await get(short, url))).toBe('Bearer t2')
    expect(text(await get(short, url))).toBe('Bearer t3') // five seconds are less than the margin
  })

  it('puts the secret into the body where the server wants it there', async () => {
    const { forms, tokenUrl, url } = await world((form) =>
      form.get('client_secret') === 's/1'
        ? { body: 'access_token=x&token_type=Bearer', type: 'application/x-www-form-urlencoded' }
        : { status: 401, body: '' },
    )
    expect(text(await get(client({ oauth2: { ...oauth, tokenUrl } }), url))).toBe('Bearer x')
    expect(forms.length).toBe(2)
  })

  it('says what the token server said', async () => {
    const { tokenUrl, url } = await world(() => ({ status: 500, body: 'out of tokens' }))
    await expect(get(client({ oauth2: { ...oauth, tokenUrl } }), url)).rejects.toThrow(
      `Get "${url}": oauth2: cannot fetch token: 500\nResponse: out of tokens`,
    )
  })

  it('exchanges a signed JWT', async () => {
    const { privateKey, publicKey } = generateKeyPairSync('rsa', {
      modulusLength: 2048,
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    })
    const { forms, tokenUrl, url } = await world(() => ({ body: '{"access_token":"j"}' }))
    const grantType = 'urn:ietf:params:oauth:grant-type:jwt-bearer'
    const options = {
      ...oauth,
      tokenUrl,
      grantType,
      clientCertificateKey: privateKey,
      clientCertificateKeyId: 'kid',
      signatureAlgorithm: 'RS384',
      claims: { extra: 1 },
    }
    expect(text(await get(client({ oauth2: options }), url))).toBe('Bearer j')
    expect(forms[0]!.get('grant_type')).toBe(grantType)
    const [header, claims, signature] = forms[0]!.get('assertion')!.split('.')
    const read = (part: string): unknown => JSON.parse(Buffer.from(part, 'base64url').toString())
    expect(read(header!)).toEqual({ alg: 'RS384', typ: 'JWT', kid: 'kid' })
    expect(read(claims!)).toMatchObject({ iss: 'id', sub: 'id', aud: tokenUrl, scope: 'a b', extra: 1 })
    expect(
      verify(
        'RSA-SHA384',
        Buffer.from(`${header}.${claims}`),
        createPublicKey(publicKey),
        Buffer.from(signature!, 'base64url'),
      ),
    ).toBe(true)
  })
})

describe('connections', () => {
  it('are kept, and used again', async () => {
    const ports = new Set<number | undefined>()
    const port = await plain((request, response) => (ports.add(request.socket.remotePort), response.end()))
    const own = client()
    // A request that follows at once may find the connection not yet free and open a second one.
    for (let i = 0; i < 8; i++) await get(own, `http://127.0.0.1:${port}/`)
    expect(ports.size).toBeLessThanOrEqual(2)
  })

  it('go to a Unix socket where told so', async () => {
    const path = join(directory, 'socket')
    await listen(
      createServer((request, response) => response.end(`unix ${request.headers.host}`)),
      path,
    )
    expect(text(await get(client(), 'http://any.test/', { unixSocket: path }))).toBe('unix any.test')
    await expect(get(client(), 'http://any.test/', { unixSocket: path + '.none' })).rejects.toThrow(
      `Get "http://any.test/": dial unix ${path}.none: connect: no such file or directory`,
    )
  })

  it('that the server closed meanwhile are replaced', async () => {
    let requests = 0
    const server = createTcpServer((socket) => {
      socket.on('error', () => {})
      let first = true
      socket.on('data', () => {
        requests++
        // The second request on a connection meets its end, as with a server that has just timed it out.
        if (first) socket.write('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok')
        else socket.destroy()
        first = false
      })
    })
    const port = await listen(server)
    const own = client()
    for (let i = 0; i < 4; i++) expect(text(await get(own, `http://127.0.0.1:${port}/`))).toBe('ok')
    expect(requests).toBeGreaterThan(4)
  })

  it.each([
    ['a body cut short', 'HTTP/1.1 200 OK\r\nContent-Length: 20\r\n\r\nshort', /EOF|closed/],
    ['no HTTP', 'SSH-2.0-OpenSSH\r\n', /malformed HTTP response "SSH-2\.0-OpenSSH"$/],
    ['a body without length', 'HTTP/1.0 200 OK\r\n\r\nuntil the end', null],
  ])('answer with %s', async (_, answer, message) => {
    const port = await listen(
      createTcpServer((socket) => void socket.on('error', () => {}).on('data', () => socket.end(answer))),
    )
    const asked = get(client(), `http://127.0.0.1:${port}/`)
    if (message === null) expect(text(await asked)).toBe('until the end')
    else await expect(asked).rejects.toThrow(message)
  })

  it('time out in the middle of a body', async () => {
    const port = await plain((_, response) => void response.writeHead(200, { 'content-length': 10 }).write('half'))
    await expect(get(client(), `http://127.0.0.1:${port}/`, { timeoutMs: 100 })).rejects.toMatchObject({
      code: 'QUERY_TIMEOUT',
      message: 'context deadline exceeded',
    })
  })

  it('each times out at its own time, whichever was asked first', async () => {
    const port = await plain((request, response) => {
      if (request.url === '/quick') response.end('here')
    })
    const asking = client()
    const startMs = performance.now()
    const over = async (timeoutMs: number): Promise<number> => {
      await expect(get(asking, `http://127.0.0.1:${port}/slow`, { timeoutMs })).rejects.toMatchObject({
        code: 'QUERY_TIMEOUT',
      })
      return performance.now() - startMs
    }
    const times = [900, 600, 750, 601].map((timeoutMs) => over(timeoutMs))
    expect(text(await get(asking, `http://127.0.0.1:${port}/quick`, { timeoutMs: 550 }))).toBe('here')
    const [last, first, middle, second] = await Promise.all(times)
    expect(first).toBeGreaterThanOrEqual(600)
    expect(second).toBeGreaterThanOrEqual(first!)
    expect(middle).toBeGreaterThanOrEqual(750)
    expect(last).toBeGreaterThanOrEqual(900)
    // one that ended in time leaves a timer that must not hold up, or bring forward, those that come later
    expect((await over(150)) - last!).toBeGreaterThanOrEqual(150)
  })

  it('follow redirects that begin when the request is known, as often as it is asked', async () => {
    let asked = 0
    const port = await plain((request, response) => {
      if (request.url === '/there') return void response.end('there')
      if (asked++ % 2 === 0) response.end('here')
      else response.writeHead(302, { location: '/there' }).end()
    })
    const headers = { accept: 'text/plain' }
    const asking = client()
    const answers: string[] = []
    for (let i = 0; i < 5; i++) answers.push(text(await get(asking, `http://127.0.0.1:${port}/`, { headers })))
    expect(answers).toEqual(['here', 'there', 'here', 'there', 'here'])
    expect((await get(client({ followRedirects: false }), `http://127.0.0.1:${port}/`, { headers })).status).toBe(302)
  })

  it('to names that do not exist', async () => {
    await expect(get(client(), 'http://no-such-host.invalid/')).rejects.toThrow(
      /dial tcp: lookup no-such-host\.invalid: /,
    )
  })

  it('to a name, by whichever address answers', async () => {
    const port = await plain((_, response) => response.end('here'))
    const own = client()
    const answers = await Promise.all(Array.from({ length: 6 }, () => get(own, `http://localhost:${port}/`)))
    expect(answers.map(text)).toEqual(Array.from({ length: 6 }, () => 'here'))
    const failed = await Promise.allSettled(
      Array.from({ length: 8 }, (_, i) => get(own, `http://no-such-${i % 3}.invalid/`)),
    )
    expect(failed.every((f) => f.status === 'rejected')).toBe(true)
  })

  it('survive a gzip bomb', async () => {
    const { gzipSync } = await import('node:zlib')
    const bomb = gzipSync(Buffer.alloc(64 << 20))
    const port = await plain((_, response) => response.writeHead(200, { 'content-encoding': 'gzip' }).end(bomb))
    await expect(get(client(), `http://127.0.0.1:${port}/`, { bodyBytesMax: 1 << 20 })).rejects.toMatchObject({
      code: 'TOO_LARGE',
    })
  })
})

describe('a server without secure renegotiation', () => {
  const start = async (options = {}) => {
    const server = oldTlsServer(options)
    return { url: `https://127.0.0.1:${await listen(server)}/`, server }
  }
  const trusting = (tls = {}) => client({ tls: { ...defaultTlsOptions, ca: caCertificate, ...tls } })

  it('is reached with a CA of the client, and with one of the system', async () => {
    const { url } = await start()
    writeFileSync(join(directory, 'system.pem'), caCertificate)
    expect(text(await get(trusting(), url))).toBe('old')
    expect(text(await get(client({}, { SSL_CERT_FILE: join(directory, 'system.pem') }), url))).toBe('old')
  })

  it('is verified like any other', async () => {
    const { url } = await start()
    await expect(get(client(), url)).rejects.toThrow('certificate signed by unknown authority')
    await expect(get(trusting({ serverName: 'other.test' }), url)).rejects.toThrow('failed to verify certificate')
  })

  it('cannot make the client renegotiate', async () => {
    const { url, server } = await start({ renegotiates: true })
    const reaction = once(server, 'reaction')
    await get(trusting(), url).catch(() => {})
    expect(await reaction).toEqual(['no_renegotiation'])
  })
})

describe('hosts are those that are written', () => {
  it('a port alone means this machine', async () => {
    const port = await plain((request, response) => response.end(request.url))
    expect(text(await get(client(), `http://:${port}/metrics?a=b`))).toBe('/metrics?a=b')
    await expect(get(client(), 'http:///metrics')).rejects.toThrow('its host or port is not valid')
  })

  it('behind a proxy', async () => {
    const asked: (string | undefined)[] = []
    const proxy = createServer((request, response) => {
      asked.push(request.url, request.headers.host)
      response.end()
    })
    proxy.on('connect', (request, socket: Socket) => {
      asked.push(request.url)
      socket.end('HTTP/1.1 403 no\r\n\r\n')
    })
    const through = client({ proxyUrl: `http://127.0.0.1:${await listen(proxy)}` })
    await get(through, 'http://010.0.0.1:9100/m')
    await expect(get(through, 'https://node.1/m')).rejects.toThrow('Get "https://node.1/m"')
    expect(asked).toEqual(['http://010.0.0.1:9100/m', '010.0.0.1:9100', 'node.1:443'])
  })

  it.skipIf(networkInterfaces()['lo']?.some(({ address }) => address === '::1') !== true)(
    'with the zone of an IPv6 address',
    async () => {
      const hosts: (string | undefined)[] = []
      const server = createServer((request, response) => {
        hosts.push(request.headers.host)
        response.end()
      })
      await new Promise<void>((resolve) => server.listen(0, '::1', resolve))
      ends.push(() => server.close())
      const { port } = server.address() as AddressInfo
      const http = client()
      await get(http, `http://[::1%lo]:${port}/`)
      await get(http, `http://[::1%25lo]:${port}/`, { method: 'POST', body: new Uint8Array(1) })
      expect(hosts).toEqual([`[::1]:${port}`, `[::1]:${port}`])
      await http.close()
    },
  )
})
