// Finds leaks: repeats each kind of check, receiver, login and discovery in a real process, and compares what the
// process holds early and late. Only with BENCH=1; needs namespaces, `ip`, `openssl` and `ping`. `-t` chooses kinds.
//
//   ROUNDS         of each kind (10000)
//   RATE           checks and refreshes a second; fewer on a busy machine, where they would time out (200)
//   SOAK_LAUNCHER  the `promhive.js` of another release
//   SOAK_NODE      the Node that runs it
import { describe, expect, it, onTestFinished } from 'vitest'
import { namespacesMissing } from '../support/machines/namespace-rights.ts'
import { Process } from '../support/processes.ts'
import { rate } from '../support/soak/site.ts'
import { soaks } from '../support/soak/soaks.ts'

const { BENCH, ROUNDS = '10000' } = process.env
const script = new URL('../support/soak/run.ts', import.meta.url).pathname
const missing = BENCH ? namespacesMissing(['mount', 'net'], 'ip link set lo up') : ''

/** Resident memory also has what the allocator keeps, so its bound is far wider than that of the heap. */
const bytesPerRoundMax = { residentBytes: 4_096, heapBytes: 512 }
/** Work is under way at both readings. */
const countGrowthMax = { descriptors: 4 * rate, timers: 4 * rate }

describe.runIf(BENCH && missing === '')(`soak ${missing}`, () => {
  it.each([...soaks.keys()])(
    '%s',
    async (name) => {
      // With a namespace of processes, the program ends with the soak
      const namespaces = ['--map-root-user', '--net', '--mount', '--pid', '--mount-proc', '--kill-child']
      const command = ['sh', '-ec', 'ip link set lo up; exec "$@"', 'sh', process.execPath, script, name, ROUNDS]
      const run = new Process('unshare', [...namespaces, ...command], { SOAK_NAMESPACES: '1' })
      onTestFinished(() => run.signal('SIGKILL'))
      expect(await run.exited, run.log).toBe(0)

      const { early, late } = JSON.parse(/^readings (.*)/m.exec(run.log)![1]!)
      const rounds = late.rounds - early.rounds
      const growth = (field: string): number => late[field] - early[field]
      const memory = (field: string): string =>
        `${(late[field] / 2 ** 20).toFixed(0)} MiB (${(growth(field) / rounds).toFixed(0)} B a round)`
      console.log(
        `${name}: ${late.rounds} rounds; resident ${memory('residentBytes')}; heap ${memory('heapBytes')}; ` +
          `descriptors ${early.descriptors} → ${late.descriptors}; timers ${early.timers} → ${late.timers}`,
      )

      for (const [field, max] of Object.entries(bytesPerRoundMax))
        expect.soft(growth(field) / rounds, field).toBeLessThan(max)
      for (const [field, max] of Object.entries(countGrowthMax)) expect.soft(growth(field), field).toBeLessThan(max)
    },
    3_600_000,
  )
})
