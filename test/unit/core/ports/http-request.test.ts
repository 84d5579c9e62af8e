import { expect, it } from 'vitest'
import { follow } from '../../../../src/core/ports/http-request.ts'

it('a redirect back to the first host does not restore the credentials', async () => {
  const locations = ['http://sub.a.test/', 'http://b.test/', 'http://a.test/admin']
  const foreign: boolean[] = []
  await follow({ method: 'GET', url: 'http://a.test/', timeoutMs: 1, bodyBytesMax: 0 }, true, (hop) => {
    foreign.push(hop.foreign)
    const location = locations.shift()
    return Promise.resolve({ status: location === undefined ? 200 : 302, headers: { location: location ?? '' } })
  })
  expect(foreign).toEqual([false, false, true, true])
})

const postRedirectedTo = (location: string) =>
  follow({ method: 'POST', url: 'http://a.test/hooks/secret', timeoutMs: 1, bodyBytesMax: 0 }, true, ({ method }) =>
    Promise.resolve({ status: method === 'POST' ? 302 : 200, headers: { location } }),
  )

it.each([
  ['https://a.test/hooks/secret', 'the same path at https://a.test'],
  ['https://user:password@sso.test/oauth2/login?next=/hooks/secret#x', 'https://sso.test/oauth2/login'],
  ['/new/secret/', 'http://a.test/new/<redacted>/'],
  ['/T0B1xoxb77', 'http://a.test/<redacted>'],
  ['https://accounts.google.com/', 'https://accounts.google.com/'],
])('a POST that is redirected to %s fails, and names %s', async (location, shown) => {
  const message = `redirected with status 302 to ${shown}, which drops the request's content`
  await expect(postRedirectedTo(location)).rejects.toMatchObject({ cause: { message } })
})

/** Follows the redirects in order, and ends at a page of this type. */
const heartbeatRedirectedTo = (locations: string[], type: string, status = 200) =>
  follow(
    { method: 'POST', url: 'http://a.test/ping/1', timeoutMs: 1, bodyBytesMax: 0, isHeartbeat: true },
    true,
    () => {
      const location = locations.shift()
      const redirect = { status: 301, headers: { location: location! } }
      return Promise.resolve(location === undefined ? { status, headers: { 'content-type': type } } : redirect)
    },
  )

it.each([
  [['https://a.test/ping/1'], 'text/html', 200],
  [['https://a.test/ping/1', 'https://www.a.test/ping/1/'], 'text/html', 200],
  [['https://b.test/f81d4fae'], 'text/plain', 200],
  [['https://a.test/ping/1'], 'text/plain', 404],
])('a heartbeat that is redirected to %j gets the last response', async (locations, type, status) => {
  expect((await heartbeatRedirectedTo(locations, type, status)).status).toBe(status)
})

it.each([
  [['https://sso.test/?next=/ping/1'], 'text/html; charset=utf-8', 'https://sso.test/'],
  [['https://a.test/ping/1', '/users/sign_in'], '', 'https://a.test/users/sign_in'],
])('a heartbeat that is redirected to %j fails', async (locations, type, shown) => {
  const message = `redirected with status 301 to ${shown}, which may be a login page`
  await expect(heartbeatRedirectedTo(locations, type)).rejects.toMatchObject({ cause: { message } })
})

it('a POST that Google Apps Script redirects to its result has arrived', async () => {
  expect((await postRedirectedTo('https://script.googleusercontent.com/macros/echo?key=1')).status).toBe(200)
})
