// The steps of `npm run release:check`.
import { randomInt } from 'node:crypto'

export type Step = Readonly<{
  name: string
  /** For a shell in the root of the clone. */
  command: string
  /**
   * Shell commands that must succeed first, by what they look for. Tests that skip themselves without a program need
   * none.
   */
  needs?: Readonly<Record<string, string>>
  /** A step that includes this one, so that its pass counts for both. */
  partOf?: string
}>

const vitest = (...files: string[]): string => `npx vitest run ${files.map((file) => `test/${file}`).join(' ')}`
const twin = (file: string): string =>
  `TWIN=1 TWIN_RUNS=1 TWIN_SEED=${process.env['TWIN_SEED'] ?? randomInt(2 ** 30)} ${vitest(`twin/${file}.test.ts`)}`

/** It installs the packages itself. It skips long variants on purpose, and fails if a required program is missing. */
export const ci: Step = { name: 'ci', command: '.ci/run' }

export const steps: readonly Step[] = [
  ci,
  { name: 'install', command: `INSTALL=1 ${vitest('install/packages.test.ts')}`, partOf: ci.name },
  { name: 'upgrades', command: `LONG=1 ${vitest('e2e/upgrade', 'e2e/hive-upgrade', 'compatibility/mixed-')}` },
  { name: 'control', command: vitest('compatibility/previous-release') },
  { name: 'twin-queries', command: twin('twin') },
  { name: 'twin-ingestion', command: twin('ingestion') },
  { name: 'twin-notifications', command: twin('notifications') },
  {
    name: 'containers',
    command: 'npm run test:containers',
    needs: {
      Compose: 'docker compose version || docker-compose version',
      'a container engine': 'docker version || podman version',
    },
  },
  {
    name: 'debian',
    command: 'npm run test:debian',
    needs: { root: 'test "$(id -u)" = 0', debootstrap: 'command -v debootstrap' },
  },
]
