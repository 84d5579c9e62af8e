// Addresses, certificates and credential files as people have them, and a server that notes which clients have accepted
// it.
import { execFileSync } from 'node:child_process'
import { hash, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import { createServer as createTlsServer } from 'node:tls'
import { onTestFinished } from 'vitest'
import { distrustedKeys } from '../../../src/core/ports/node/net/distrust.ts'

export const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'))

export type Row = Readonly<{
  what: string
  host?: string
  serverName?: string
  /** Names of files, without their extensions. `+` joins certificates. */
  served?: string
  ca?: string
  client?: string
  /** Promhive's error. Without it, Promhive connects. */
  error?: RegExp
  /** Whether Go connects, where that differs; 'unreadable' if it refuses the configuration. */
  go?: boolean | 'unreadable'
}>

const otherName = /is not in the cert's|does not match/
/** Go does not know the keys that `writeCertificates` distrusts. */
const distrusted = { error: /compromised authority/, go: true }
export const rows: readonly Row[] = [
  { what: 'an IPv4 address' },
  { what: 'a name in /etc/hosts', host: 'localhost' },
  { what: 'a name in capitals', host: 'LOCALHOST' },
  ...(hasIpv6 ? ['[::1]', '[0:0:0:0:0:0:0:1]', '[::ffff:127.0.0.1]'].map((host) => ({ what: host, host })) : []),
  { what: 'a server name with a final dot', serverName: 'localhost.' },
  { what: 'an address as the server name', host: 'localhost', serverName: '127.0.0.1' },
  { what: 'another address as the server name', serverName: '127.0.0.9', error: otherName },
  { what: 'a short wildcard', serverName: 'NAS.lan' },
  { what: 'two labels for a wildcard', serverName: 'a.nas.lan', error: otherName },
  { what: 'no label for a wildcard', serverName: 'lan', error: otherName },
  { what: 'a certificate for another host', served: 'other', error: otherName },
  { what: 'only a common name', host: 'localhost', served: 'common', go: false },
  { what: 'an expired certificate', served: 'expired', error: /expired/ },
  { what: 'a certificate for clients', served: 'client', error: /extendedKeyUsage=serverAuth/ },
  { what: 'another authority', ca: 'own', error: /unknown authority|unable to get local issuer/ },
  { what: 'another authority of the same name', ca: 'former', error: /signature failure/ },
  { what: "the server's certificate as the CA file", ca: 'web' },
  { what: 'an authority that is the server', served: 'own', ca: 'own' },
  { what: 'a certificate for clients from that authority', served: 'own-client', ca: 'own', error: /serverAuth/ },
  { what: 'the subject of the authority', served: 'namesake', error: /add the server's certificate itself/, go: true },
  { what: 'the subject of the authority, with the remedy', served: 'namesake', ca: 'ca+namesake' },
  { what: 'a renewed authority after the former', ca: 'former+ca', error: /put the server's first/, go: true },
  { what: 'a renewed authority before the former', ca: 'ca+former' },
  { what: 'a renewed authority that the certificate identifies', served: 'identified', ca: 'former+ca' },
  { what: 'an intermediate authority', served: 'via-good+good' },
  { what: 'a distrusted authority', served: 'via-bad+bad', ...distrusted },
  { what: 'a distrusted authority with an RSA key', served: 'via-bad-rsa+bad-rsa', ...distrusted },
  { what: 'a distrusted authority in the CA file', served: 'via-bad', ca: 'bad', ...distrusted },
  { what: 'a distrusted authority above another', served: 'via-lower+lower+bad', ...distrusted },
  { what: 'a distrusted authority after an expired one of its name', served: 'via-bad+outdated+bad', ...distrusted },
  { what: 'a distrusted authority that is sent but not used', served: 'via-good+good+bad' },
  { what: 'a damaged certificate before the authority', ca: 'damaged' },
  {
    what: 'an authority that is commented out',
    ca: 'commented',
    error: /unknown authority|unable to get local issuer/,
  },
  { what: 'a CA file with text and CRLF', ca: 'crlf' },
  { what: 'a CA file with a byte-order mark', ca: 'marked', go: 'unreadable' },
  { what: 'a CA file in UTF-16', ca: 'wide', go: 'unreadable' },
  { what: 'an empty CA file', ca: 'empty', error: /no certificate in PEM/, go: 'unreadable' },
  { what: 'a client certificate', client: 'client' },
  { what: 'a key and a client certificate in one file', client: 'combined' },
]

export function writeCertificates(directory: string): void {
  const write = (name: string, content: string | Buffer) => writeFileSync(`${directory}/${name}`, content)
  const read = (name: string) => readFileSync(`${directory}/${name}`, 'utf8')
  const openssl = (args: string) => execFileSync('openssl', args.split(' '), { cwd: directory, stdio: 'pipe' })
  write(
    'plain.cnf',
    '[req]\ndistinguished_name=d\n[d]\n[ca]\ndefault_ca=c\n[c]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\ndefault_md=sha256\npolicy=p\ncopy_extensions=copy\n[p]\ncommonName=supplied\n',
  )
  const request = (name: string, subject: string, more: string) =>
    openssl(
      `req -config plain.cnf -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout ${name}.key -subj /CN=${subject} ${more}`,
    )
  const make = (name: string, subject: string, more: string) => request(name, subject, `-x509 -out ${name}.crt ${more}`)
  const authority = '-addext basicConstraints=critical,CA:true -addext subjectKeyIdentifier=hash'
  const names = '-addext subjectAltName=DNS:localhost,DNS:*.lan,IP:127.0.0.1,IP:::1'
  const signed = '-CA ca.crt -CAkey ca.key -addext authorityKeyIdentifier=none -addext subjectKeyIdentifier=none'
  make('former', 'ca', authority)
  // It outlasts what it signs, whichever second each is made in
  make('ca', 'ca', `${authority} -days 60`)
  make('web', 'web', `${signed} ${names}`)
  make('identified', 'web', `-CA ca.crt -CAkey ca.key -addext authorityKeyIdentifier=keyid ${names}`)
  make('namesake', 'ca', `${signed} ${names}`)
  make('other', 'other', `${signed} -addext subjectAltName=DNS:other.test`)
  make('common', 'localhost', signed)
  make('client', 'client', `${signed} ${names} -addext extendedKeyUsage=clientAuth`)
  make('own', 'own', `${authority} ${names} -addext keyUsage=keyCertSign`)
  make('own-client', 'client', `-CA own.crt -CAkey own.key ${names} -addext extendedKeyUsage=clientAuth`)
  request('expired', 'expired', `-out expired.csr ${names}`)
  request('outdated', 'bad', `-out outdated.csr ${authority}`)
  write('index', '')
  for (const name of ['expired', 'outdated'])
    openssl(
      `ca -batch -config plain.cnf -cert ca.crt -keyfile ca.key -in ${name}.csr -out ${name}.crt -startdate 200101000000Z -enddate 210101000000Z`,
    )

  const issuedBy = (issuer: string) => signed.replaceAll(' ca.', ` ${issuer}.`)
  const intermediate = '-addext basicConstraints=critical,CA:true'
  for (const name of ['good', 'bad']) make(name, name, `${signed} ${intermediate}`)
  openssl(
    `req -config plain.cnf -nodes -newkey rsa:2048 -keyout bad-rsa.key -subj /CN=bad-rsa -x509 -out bad-rsa.crt ${signed} ${intermediate}`,
  )
  make('lower', 'lower', `${issuedBy('bad')} ${intermediate}`)
  for (const issuer of ['good', 'bad', 'bad-rsa', 'lower']) make(`via-${issuer}`, 'web', `${issuedBy(issuer)} ${names}`)
  for (const name of ['bad', 'bad-rsa']) {
    const { publicKey } = new X509Certificate(read(`${name}.crt`))
    distrustedKeys.add(hash('sha256', publicKey.export({ type: 'spki', format: 'der' })))
  }

  const ca = read('ca.crt')
  for (const both of ['ca+namesake', 'former+ca', 'ca+former'])
    write(
      `${both}.crt`,
      both.replace(/(\w+)\+?/g, (_, name) => read(`${name}.crt`)),
    )
  write('damaged.crt', read('own.crt').replace(/\n.*/, '') + ca)
  write('commented.crt', `${read('own.crt')}# ${ca}`)
  write('crlf.crt', `Bag Attributes\nsubject=CN = ca\n${ca}\n`.replaceAll('\n', '\r\n'))
  write('marked.crt', `\ufeff${ca}`)
  write('wide.crt', Buffer.from(`\ufeff${ca}`, 'utf16le'))
  write('empty.crt', '')
  for (const extension of ['crt', 'key']) write(`combined.${extension}`, read('client.key') + read('client.crt'))
}

/** What a server says before TLS, one line after each line of the client, and then first within TLS. */
export type Greeting = Readonly<{ plain?: readonly string[]; secure?: string }>

/** A client has accepted the server when it sends data within TLS. The connection ends there. */
export async function serveRow(directory: string, row: Row, { plain = [], secure }: Greeting) {
  const { host = '127.0.0.1', served = 'web', ca = 'ca', client, serverName = '' } = row
  const read = (name: string) => readFileSync(`${directory}/${name}`)
  const seen = { isAccepted: false, hasEnded: false, resumed: 0 }
  const clients = client === undefined ? {} : { ca: read('ca.crt'), requestCert: true }
  const chain = served.split('+')
  const cert = Buffer.concat(chain.map((name) => read(`${name}.crt`)))
  const secured = createTlsServer({ cert, key: read(`${chain[0]}.key`), ...clients }, (socket) => {
    seen.resumed += Number(socket.isSessionReused())
    socket
      .on('error', () => {})
      .once('data', () => {
        // Servers written in Go refuse a name with a final dot
        seen.isAccepted = !String(socket.servername).endsWith('.')
        socket.end("-ERR 'Authorization Violation'\r\n")
      })
    if (secure !== undefined) socket.write(`${secure}\r\n`)
  })
  secured.on('tlsClientError', () => (seen.hasEnded = true))
  const greet = (socket: Socket, [line, ...rest]: readonly string[]): void => {
    if (line !== undefined) socket.write(`${line}\r\n`)
    if (rest.length === 0) secured.emit('connection', socket)
    else socket.once('data', () => greet(socket, rest))
  }
  const server = createServer({ noDelay: true }, (socket) =>
    greet(
      socket.on('error', () => {}).on('close', () => (seen.hasEnded = true)),
      plain,
    ),
  )
  await once(server.listen(0, host.endsWith(':1]') ? '::1' : '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const [certFile, keyFile] =
    client === undefined ? ['', ''] : [`${directory}/${client}.crt`, `${directory}/${client}.key`]
  return {
    seen,
    address: `${host}:${(server.address() as AddressInfo).port}`,
    tls: { caFile: `${directory}/${ca}.crt`, certFile, keyFile, serverName },
  }
}
