import { expect, it } from 'vitest'
import {
  unlessUnusable,
  isAbsent,
  isInaccessible,
  isShortage,
  unlessAbsent,
} from '../../../../src/core/base/file-errors.ts'
import { onFirstUse } from '../../../../src/core/base/first-use.ts'
import { diskError } from '../../../../src/core/ports/node/disk.ts'

const errorOf = (code) => Object.assign(new Error(code), { code })

// prettier-ignore
it.each([
  { code: 'ENOENT', absent: true, inaccessible: false, shortage: false },
  { code: 'ENOTDIR', absent: true, inaccessible: false, shortage: false },
  { code: 'EIO', absent: false, inaccessible: false, shortage: false },
  { code: 'ERR_OUT_OF_RANGE', absent: false, inaccessible: false, shortage: false },
  { code: 'EACCES', absent: false, inaccessible: true, shortage: false },
  { code: 'EMFILE', absent: false, inaccessible: true, shortage: true },
  { code: 'ESTALE', absent: false, inaccessible: true, shortage: true },
])('$code', ({ code, absent, inaccessible, shortage }) => {
  for (const error of [errorOf(code), diskError('read', '/a', errorOf(code))]) {
    expect([isAbsent(error), isInaccessible(error), isShortage(error)]).toEqual([absent, inaccessible, shortage])
    const outcome = (guard) => {
      try {
        return guard(() => { throw error })
      } catch (thrown) {
        return thrown
      }
    }
    expect([outcome(unlessAbsent), outcome(unlessUnusable)]).toEqual([absent ? null : error, shortage ? error : null])
  }
})

it('onFirstUse shares an attempt, forgets its failure, and keeps a result', async () => {
  let attempts = 0
  const load = onFirstUse(async () => (++attempts === 1 ? Promise.reject(errorOf('EMFILE')) : attempts))
  expect((await Promise.allSettled([load(), load()])).map(({ status }) => status)).toEqual(['rejected', 'rejected'])
  expect([await load(), await load()]).toEqual([2, 2])
})
