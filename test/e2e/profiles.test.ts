// /debug/pprof of a whole server: what V8 tells of all threads, in messages that `go tool pprof` reads where there is
// one.
import { execFile, execFileSync, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { ServerHome, type Server } from '../support/server.ts'

let home: ServerHome
let server: Server
/** The path of the program. `go tool pprof` would check its sources at each call. */
let pprof = ''
beforeAll(async () => {
  home = new ServerHome({ config: 'global: {scrape_interval: 1s}\n', flags: ['--storage.workers=1'] })
  server = await home.start()
  // Go builds this tool when it is first used, which takes minutes on a busy machine
  if (hasGo) pprof = (await promisify(execFile)('go', ['tool', '-n', 'pprof'])).stdout.trim()
}, 400_000)
afterAll(async () => {
  await server.stop()
  home.remove()
})

const hasGo = spawnSync('go', ['version']).status === 0
const take = async (kind: string): Promise<string> => stringsOf(await fetch(`${server.url}/debug/pprof/${kind}`))
async function stringsOf(answer: Response): Promise<string> {
  expect(answer.status, answer.url).toBe(200)
  const bytes = await answer.bytes()
  if (hasGo) {
    const path = join(home.path, 'profile.pb.gz')
    writeFileSync(path, bytes)
    const text = execFileSync(pprof, ['-raw', path], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] })
    expect(text).toMatch(/^PeriodType: /m)
  }
  return gunzipSync(bytes).toString('latin1')
}

it('profiles the CPU time of all threads, one profile at a time', async () => {
  // Either request may arrive first.
  const answers = await Promise.all([1, 2].map(() => fetch(`${server.url}/debug/pprof/profile?seconds=2`)))
  const [taken, refused] = answers.toSorted((a, b) => a.status - b.status)
  expect([refused.status, await refused.text()]).toEqual([
    500,
    'Could not enable profiling: cpu profiling already in use\n',
  ])
  // both threads, and the program's own functions by name and file
  const strings = await stringsOf(taken)
  for (const text of ['nanoseconds', 'main', 'worker-1', '.ts']) expect(strings).toContain(text)
})

it('gives up with the client, and takes the next one', async () => {
  await expect(
    fetch(`${server.url}/debug/pprof/profile?seconds=60`, { signal: AbortSignal.timeout(300) }),
  ).rejects.toThrow()
  for (let tries = 0; ; tries++) {
    const answer = await fetch(`${server.url}/debug/pprof/profile?seconds=1`)
    await answer.bytes()
    if (answer.status === 200) break
    expect(tries).toBeLessThan(100)
  }
})

it('shows heaps, actors, threads, and nothing of locks', async () => {
  expect(await take('heap')).toContain('inuse_space')
  expect(await take('allocs?seconds=1')).toContain('alloc_space')
  expect(await take('goroutine')).toContain('event loop')
  expect(await take('threadcreate')).toContain('worker-1')
  for (const kind of ['block', 'mutex']) expect(await take(kind)).toContain('contentions')
  expect(await (await fetch(`${server.url}/debug/pprof/cmdline`)).text()).toContain('--storage.workers=1')
  expect((await fetch(`${server.url}/debug/pprof/trace`)).status).toBe(501)
})

it.each(['none', 'constructor'])('knows no profile named %s', async (kind) => {
  expect((await fetch(`${server.url}/debug/pprof/${kind}`)).status).toBe(404)
})
