// The steps of `npm run release:check`.
import { oldestNode } from '../../src/cli/node-version.js'
import { containerEngine, peers, prometheus3, type Peer } from './peers.ts'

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
  /** The step runs whole tiers, which skip their long variants on purpose. */
  maySkip?: boolean
  /** The table names their versions. */
  peers: readonly Peer[]
}>

const vitest = (...files: string[]): string => `npx vitest run ${files.map((file) => `test/${file}`).join(' ')}`
const twin = (file: string, seed: number): string =>
  `TWIN=1 TWIN_RUNS=1 TWIN_SEED=${process.env['TWIN_SEED'] ?? seed} ${vitest(`twin/${file}.test.ts`)}`

/** Nobody chooses this seed, and repeating a failed step does not draw an easier one. */
const seedOf = (commit: string): number => Number.parseInt(commit.slice(0, 7), 16)

const { prometheus, alertmanager, pushgateway, nats, lastRelease } = peers
const needsRoot = { root: 'test "$(id -u)" = 0', debootstrap: 'command -v debootstrap' }

/** Other steps keep the Prometheus on the PATH, so that the check covers both major versions. */
const besidePrometheus3 = (name: string, command: string, others: readonly Peer[]): Step => ({
  name,
  command: `PROMETHEUS="$PROMETHEUS_3" ${command}`,
  // A build may not know its version, but this flag came with 3
  needs: { 'a Prometheus 3 in PROMETHEUS_3': `"$PROMETHEUS_3" --help 2>&1 | grep -E -e '--(.no-.)?auto-gomaxprocs'` },
  peers: [prometheus3, ...others],
})

const simulation = (name: string, firstSeed: number): Step => ({
  name,
  command: `RUNS=100 SEED=${firstSeed} ${vitest('sim/hive-seeds')}`,
  peers: [],
})

const upgrade = (name: string, ...files: string[]): Step => ({
  name,
  command: `LONG=1 ${vitest(...files)}`,
  peers: [lastRelease, nats],
})

const withRows = (pattern: string, step: Step): Step => ({ ...step, command: `ROWS='${pattern}' ${step.command}` })

const inContainers = (name: string, ...files: string[]): Step => ({
  name,
  command: `CONTAINERS=1 ${vitest(...files.map((file) => `containers/${file}`))} --no-file-parallelism`,
  needs: {
    Compose: 'docker compose version || docker-compose version',
    'a container engine': 'docker version || podman version',
  },
  peers: [containerEngine],
})

/** run.sh names the kubelet's version. */
const onKubelet = (name: string, ...files: string[]): Step => ({
  name,
  command: `npm run test:kubernetes -- ${files.map((file) => `kubernetes/${file}`).join(' ')}`,
  needs: { ...needsRoot, micromamba: 'command -v micromamba' },
  peers: [peers.helm, nats, lastRelease],
})

/** Patterns for ROWS. They divide the events of machines, so that a step has at most seven for each hive. */
const rowsInTurn = { lost: '(dies|is cut off|cable of m1 returns)$', full: 'fills$', slow: 'slows$' }
const otherRows = `^(?!.*(${Object.values(rowsInTurn).join('|')}))`

function machineSteps(prefix: string, file: string, rows: Readonly<Record<string, string>>): Step[] {
  return Object.entries(rows).map(([name, pattern]) => ({
    name: `${prefix}-${name}`,
    command: `LONG=1 ROWS='${pattern}' ${vitest(file)}`,
    peers: [prometheus, alertmanager, nats],
  }))
}

/** debian-root.sh names the peers that are inside its machines. */
const onDebian = (name: string, test: string, rows = ''): Step => ({
  name,
  command: `ROWS='${rows}' npm run test:debian -- ${test}`,
  needs: needsRoot,
  peers: [nats],
})

/** on-node.sh names the exact version. */
const onNode = (name: string, version: string): Step => ({
  name,
  command: `test/release/on-node.sh ${version}`,
  maySkip: true,
  peers: [],
})

/** It installs the packages itself, and fails if a required program or the right to make namespaces is missing. */
export const ci: Step = {
  name: 'ci',
  command: 'REQUIRE_NAMESPACES=1 .ci/run',
  maySkip: true,
  peers: Object.values(peers),
}

/** Long tests are divided so that each step but `ci` should take less than 20 minutes on two cores. */
export const stepsOf = (commit: string): readonly Step[] => [
  ci,
  { name: 'install', command: `INSTALL=1 ${vitest('install/packages.test.ts')}`, partOf: ci.name, peers: [nats] },
  onNode('node-oldest', oldestNode),
  onNode('node-newest', 'latest'),
  upgrade('upgrade-data', 'e2e/upgrade.long.test.ts'),
  upgrade('upgrade-deletions', 'e2e/upgrade-deletions'),
  upgrade('upgrade-init', 'compatibility/init-files'),
  withRows('a (server|hive)', upgrade('upgrade-alerts', 'e2e/upgrade-alerts', 'compatibility/mixed-')),
  // Each of these servers waits until its claim in the bucket has expired
  withRows('a killed server', upgrade('upgrade-killed', 'e2e/upgrade-alerts')),
  // It bounds the gaps in scrapes, so it must not run beside the other upgrades
  upgrade('hive-upgrade', 'e2e/hive-upgrade'),
  {
    name: 'upgrade-joined',
    command: vitest('twin/joined-upgrade'),
    peers: [lastRelease, prometheus, alertmanager, nats],
  },
  {
    name: 'control',
    command: vitest('compatibility/previous-release'),
    peers: [lastRelease, peers.installedPrometheus, peers.amtool, peers.nodeExporter, peers.minio],
  },
  simulation('simulation-1', seedOf(commit)),
  simulation('simulation-2', seedOf(commit) + 100),
  { name: 'simulation-joined', command: `RUNS=50 SEED=${seedOf(commit)} ${vitest('sim/hive-generations')}`, peers: [] },
  besidePrometheus3('twin-queries', `TWIN_SERIES_MAX=6000 ${twin('twin', seedOf(commit))}`, [nats, lastRelease]),
  besidePrometheus3('twin-ingestion', twin('ingestion', seedOf(commit)), [pushgateway, nats]),
  {
    name: 'twin-notifications',
    command: twin('notifications', seedOf(commit)),
    peers: [prometheus, alertmanager, nats],
  },
  {
    name: 'twin-http',
    command: vitest('twin/http.test.ts'),
    partOf: ci.name,
    peers: [prometheus, alertmanager, pushgateway],
  },
  ...machineSteps('machines', 'twin/machine-failures', { ...rowsInTurn, other: otherRows }),
  ...machineSteps('joined', 'twin/joined-machines', rowsInTurn),
  { name: 'hive-life', command: vitest('twin/hive-life'), peers: [prometheus, alertmanager, nats] },
  { name: 'hive-under-load', command: vitest('bench/hive-under-load'), peers: [nats] },
  inContainers('images', 'images'),
  inContainers('containers', 'compose', 'joined-hive'),
  onKubelet('kubelet-hive', 'hive'),
  onKubelet('kubelet-login', 'nats-login'),
  onKubelet('kubelet-server', 'server', 'defaults'),
  onKubelet('kubelet-probes', 'readiness', 'busy'),
  onKubelet('kubelet-blind-spots', 'blind-spots'),
  onDebian('debian', 'tutorial'),
  onDebian('debian-upgrade', 'service-upgrade'),
  onDebian('debian-checks', 'checks'),
  onDebian('debian-editing', 'target-editing'),
  onDebian('debian-users', 'users'),
  onDebian('debian-variables', 'variables'),
  onDebian('debian-hive', 'hive'),
  onDebian('migration', 'migrate'),
  onDebian('migrated-upgrade', 'migrated-upgrade'),
  onDebian('readme-stock', 'readme', 'stock'),
  onDebian('readme-ansible', 'readme', 'Ansible'),
]
