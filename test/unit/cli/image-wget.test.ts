// The `wget` of the images, with the command lines of usual health checks.
import { createServer } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { Process } from '../../support/processes.ts'

async function respond(request, response) {
  const body = await text(request)
  if (request.url === '/moved') response.writeHead(302, { location: '/' }).end()
  else if (request.url === '/starting') response.writeHead(503).end()
  else if (request.url !== '/frozen')
    response.end([request.method, request.headers.authorization, body].filter(Boolean).join(' '))
}
const server = createServer((request, response) => void respond(request, response))
beforeAll(() => new Promise((resolve) => server.listen(0, '127.0.0.1', resolve)))
afterAll(() => void server.close())

it.each([
  ['--no-verbose --tries=1 --spider http://HOST/', 0, ''],
  ['-nv -t1 -T 5 -O /dev/null http://HOST/', 0, ''],
  ['-qO- HOST/moved', 0, 'GET'],
  ['http://a:b@HOST/ -q -O -', 0, 'GET Basic YTpi'],
  ['-O- --header=Authorization:token --post-data=x http://HOST/', 0, 'POST token x'],
  ['-q --spider http://HOST/starting', 1, 'wget: server returned error: HTTP/1.1 503 Service Unavailable\n'],
  ['--spider --timeout=0.1 http://HOST/frozen', 1, 'wget: download timed out\n'],
  ['--mirror http://HOST/', 1, expect.stringContaining("Unknown option '--mirror'")],
])('wget %s exits with %i', async (line, exitCode, output) => {
  const words = line.replace('HOST', `127.0.0.1:${server.address().port}`).split(' ')
  const wget = new Process(process.execPath, [join(import.meta.dirname, '../../../image/wget.js'), ...words])
  expect([await wget.exited, wget.log]).toEqual([exitCode, output])
})
