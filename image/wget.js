// A replacement for `wget` in the container images, whose base image has none. Health checks and reload hooks that were
// written for Prometheus' images call it. It makes one request, supports the options of BusyBox's wget that such
// commands use, and refuses other options. Exit code: 0 for a response with a status of 2xx, otherwise 1.
import { createWriteStream } from 'node:fs'
import { posix } from 'node:path'
import { finished, pipeline } from 'node:stream/promises'
import { parseArgs } from 'node:util'

const redirectsMax = 16

const options = /** @type {const} */ ({
  spider: { type: 'boolean', short: 's' },
  'output-document': { type: 'string', short: 'O' },
  'server-response': { type: 'boolean', short: 'S' },
  header: { type: 'string', multiple: true },
  'user-agent': { type: 'string', short: 'U', default: 'Wget' },
  'post-data': { type: 'string' },
  timeout: { type: 'string', short: 'T', default: '900' },
  'no-check-certificate': { type: 'boolean' },
  // The next three are ignored: no progress is printed, and as in BusyBox, a failed request is not repeated
  quiet: { type: 'boolean', short: 'q' },
  'no-verbose': { type: 'boolean' },
  tries: { type: 'string', short: 't' },
  // Only the value `off` is supported
  proxy: { type: 'string', short: 'Y', default: 'off' },
})

/** @typedef {ReturnType<typeof parseArgs<{ options: typeof options }>>['values']} Values */

/**
 * Sends a request and follows redirects. Headers are sent only to the origin that the user named, because they may have
 * credentials.
 * @param {URL} first @param {Values} values
 */
async function responseOf(first, values) {
  const given = Object.fromEntries((values.header ?? []).map((line) => line.split(/:\s*(.*)/, 2)))
  let url = first
  let body = values['post-data']
  for (let redirects = 0; redirects <= redirectsMax; redirects++) {
    const { request } = url.protocol === 'https:' ? await import('node:https') : await import('node:http')
    const sent = request(url, {
      method: body === undefined ? 'GET' : 'POST',
      headers: {
        'User-Agent': values['user-agent'],
        ...(body !== undefined && { 'Content-Type': 'application/x-www-form-urlencoded' }),
        ...(url.origin === first.origin && given),
      },
      rejectUnauthorized: values['no-check-certificate'] !== true,
      timeout: Number(values.timeout) * 1000,
      agent: false,
    })
    sent.on('timeout', () => sent.destroy(new Error('download timed out')))
    /** @type {import('node:http').IncomingMessage} */
    const response = await new Promise((resolve, reject) => sent.on('response', resolve).on('error', reject).end(body))
    const { httpVersion, statusCode = 0, statusMessage, headers } = response
    const status = `HTTP/${httpVersion} ${statusCode} ${statusMessage}`
    if (values['server-response'])
      for (const line of [status, ...Object.entries(headers).map((one) => one.join(': '))]) report(`  ${line}`)
    if (statusCode < 300) return response
    response.destroy()
    if (statusCode >= 400 || headers.location === undefined) throw new Error(`server returned error: ${status}`)
    url = new URL(headers.location, url)
    if (statusCode < 307) body = undefined
  }
  throw new Error('too many redirections')
}

/** @param {string} line */
function report(line) {
  process.stderr.write(`${line}\n`)
}

async function main() {
  const args = process.argv.slice(2).map((word) => (word === '-nv' ? '--no-verbose' : word))
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true })
  const [address] = positionals
  if (address === undefined || positionals.length > 1) throw new Error('expected one URL')
  if (values.proxy !== 'off') throw new Error('proxies are not supported')
  const url = new URL(address.includes('://') ? address : `http://${address}`)
  const response = await responseOf(url, values)
  if (values.spider) return finished(response.resume())
  const path = values['output-document']
  if (path === '-') return pipeline(response, process.stdout)
  // Only -O overwrites a file
  return pipeline(
    response,
    createWriteStream(path ?? (posix.basename(url.pathname) || 'index.html'), { flags: path ? 'w' : 'wx' }),
  )
}

await main().catch((/** @type {NodeJS.ErrnoException} */ thrown) => {
  // If several addresses of a host fail, the error has only a code
  report(`wget: ${thrown.message || thrown.code}`)
  process.exitCode = 1
})
