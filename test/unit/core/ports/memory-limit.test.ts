import { totalmem } from 'node:os'
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import { cgroupLimit, memoryLimit } from '../../../../src/core/ports/node/memory-limit.ts'

afterEach(() => vi.unstubAllEnvs())

it.each([
  { text: '900MiB', share: 0.9, limit: 900 * 2 ** 20 },
  { text: '1GiB', share: null, limit: 2 ** 30 },
  { text: '5000', share: 0.9, limit: 5000 },
  { text: 'off', share: 0.9, limit: Infinity },
])('GOMEMLIMIT=$text, share $share: $limit', ({ text, share, limit }) => {
  vi.stubEnv('GOMEMLIMIT', text)
  expect(memoryLimit(share)).toBe(limit)
})

it('without it: a share of what there is', () => {
  vi.stubEnv('GOMEMLIMIT', '')
  expect(memoryLimit(null)).toBe(Infinity)
  const half = memoryLimit(0.5)
  expect(half).toBeGreaterThan(0)
  expect(half).toBeLessThanOrEqual(totalmem() / 2)
})

it('ignores a reservation, which Node reports as a limit', () => {
  vi.stubEnv('GOMEMLIMIT', '')
  const without = memoryLimit(1)
  const reservation = vi.spyOn(process, 'constrainedMemory').mockReturnValue(1 << 20)
  onTestFinished(() => reservation.mockRestore())
  expect(memoryLimit(1)).toBe(without)
})

it.each([
  ['a slice', '0::/a.slice/b.service', { 'a.slice/memory.max': 1000, 'a.slice/b.service/memory.max': 'max' }, 1000],
  [
    'the lowest of several',
    '0::/a/b/c',
    { 'a/memory.max': 3000, 'a/b/memory.high': 1000, 'a/b/c/memory.max': 2000 },
    1000,
  ],
  ['a container with groups of its own', '0::/init.scope', { 'memory.max': 1000 }, 1000],
  ['a name with colons', '0::/pod:cri:1', { 'pod:cri:1/memory.max': 1000 }, 1000],
  [
    'version 1',
    '5:cpu,cpuacct:/x\n4:memory:/a/b\n0::/',
    { 'memory/a/memory.limit_in_bytes': 1000, 'memory/x/memory.limit_in_bytes': 1 },
    1000,
  ],
  ['a container of version 1', '4:memory:/docker/abc', { 'memory/memory.limit_in_bytes': 1000 }, 1000],
  [
    'a reservation',
    '4:memory:/',
    { 'memory/memory.limit_in_bytes': 1000, 'memory/memory.soft_limit_in_bytes': 1 },
    1000,
  ],
  ['a sibling', '0::/a/b', { 'a/memory.max': 'max', 'a/c/memory.max': 1000 }, Infinity],
  ['a group outside of the namespace', '0::/../a', { 'memory.max': 1000 }, Infinity],
  ['no groups', '', {}, Infinity],
])('control groups: %s', (_, groups, files, limit) => {
  const read = (path) =>
    `${path === '/proc/self/cgroup' ? groups : (files[path.replace('/sys/fs/cgroup/', '')] ?? '')}\n`
  expect(cgroupLimit(read)).toBe(limit)
})
