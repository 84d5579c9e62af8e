// The steps of `npm run release:check`.
import { randomInt } from 'node:crypto'
import { containerEngine, peers, type Peer } from './peers.ts'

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
  /** The table names their versions. */
  peers: readonly Peer[]
}>

const vitest = (...files: string[]): string => `npx vitest run ${files.map((file) => `test/${file}`).join(' ')}`
const twin = (file: string): string =>
  `TWIN=1 TWIN_RUNS=1 TWIN_SEED=${process.env['TWIN_SEED'] ?? randomInt(2 ** 30)} ${vitest(`twin/${file}.test.ts`)}`

const { prometheus, alertmanager, pushgateway, nats, lastRelease } = peers

/** Patterns for ROWS. They divide the events of machines, so that a step has at most seven for each hive. */
const rowsInTurn = { lost: '(dies|is cut off)$', full: 'fills$', slow: 'slows$' }
const otherRows = `^(?!.*(${Object.values(rowsInTurn).join('|')}))`

function machineSteps(prefix: string, file: string, rows: Readonly<Record<string, string>>): Step[] {
  return Object.entries(rows).map(([name, pattern]) => ({
    name: `${prefix}-${name}`,
    command: `LONG=1 ROWS='${pattern}' ${vitest(file)}`,
    peers: [prometheus, alertmanager, nats],
  }))
}

/** debian-root.sh names the peers that are inside its machines. */
const onDebian = (name: string, test: string): Step => ({
  name,
  command: `npm run test:debian -- ${test}`,
  needs: { root: 'test "$(id -u)" = 0', debootstrap: 'command -v debootstrap' },
  peers: [nats],
})

/** It installs the packages itself. It skips long variants on purpose, and fails if a required program is missing. */
export const ci: Step = { name: 'ci', command: '.ci/run', peers: Object.values(peers) }

export const steps: readonly Step[] = [
  ci,
  { name: 'install', command: `INSTALL=1 ${vitest('install/packages.test.ts')}`, partOf: ci.name, peers: [nats] },
  {
    name: 'upgrades',
    command: `LONG=1 ${vitest('e2e/upgrade', 'compatibility/mixed-')}`,
    peers: [lastRelease, nats],
  },
  // It bounds the gaps in scrapes, so it must not run beside the other upgrades
  { name: 'hive-upgrade', command: vitest('e2e/hive-upgrade'), peers: [lastRelease, nats] },
  {
    name: 'control',
    command: vitest('compatibility/previous-release'),
    peers: [lastRelease, peers.installedPrometheus, peers.amtool, peers.nodeExporter, peers.minio],
  },
  {
    name: 'simulation',
    command: `RUNS=20 SEED=${randomInt(2 ** 30)} ${vitest('sim/hive.test.ts')} -t whatever`,
    peers: [],
  },
  { name: 'twin-queries', command: twin('twin'), peers: [prometheus, nats, lastRelease] },
  { name: 'twin-ingestion', command: twin('ingestion'), peers: [prometheus, pushgateway, nats] },
  { name: 'twin-notifications', command: twin('notifications'), peers: [prometheus, alertmanager, nats] },
  {
    name: 'twin-http',
    command: vitest('twin/http.test.ts'),
    partOf: ci.name,
    peers: [prometheus, alertmanager, pushgateway],
  },
  ...machineSteps('machines', 'twin/machine-failures', { ...rowsInTurn, other: otherRows }),
  ...machineSteps('joined', 'twin/joined-machines', rowsInTurn),
  { name: 'hive-life', command: vitest('twin/hive-life'), peers: [prometheus, alertmanager, nats] },
  {
    name: 'containers',
    command: 'npm run test:containers',
    needs: {
      Compose: 'docker compose version || docker-compose version',
      'a container engine': 'docker version || podman version',
    },
    peers: [containerEngine],
  },
  onDebian('debian', 'tutorial'),
  onDebian('debian-variables', 'variables'),
  onDebian('debian-hive', 'hive'),
  onDebian('migration', 'migrate'),
  onDebian('readme', 'readme'),
]
