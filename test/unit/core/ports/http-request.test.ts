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
