// What users of a Promhive can depend on, one item a line: commands, flags, routes, metric names, exports and npm
// scripts. Works on the sources of any release.
import { existsSync, globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { exportedNames } from './exported-names.ts'
import { freePort, Process, temporaryDirectory, until } from './processes.ts'
import { node } from './server.ts'

const probe = new URL('./interface-probe.js', import.meta.url).href
const launch = (root, argv) => new Process(node, ['--import', probe, join(root, 'src/cli/promhive.js'), ...argv])
const printed = ({ log }) => Array.from(log.matchAll(/^interface: (.*)$/gm), ([, line]) => line)

function packageItems(root) {
  const { exports = {}, bin = {}, scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const libraries = Object.keys(exports).filter((name) => name !== './package.json')
  return [
    ...Object.keys(bin).map((name) => `bin ${name}`),
    ...Object.keys(scripts).map((name) => `script ${name}`),
    ...libraries.flatMap((name) =>
      exportedNames(join(root, `src/library/${name}.ts`)).map((item) => `export promhive${name.slice(1)} ${item}`),
    ),
  ]
}

/** Up to release 0.8, `ui` and `dashboards` were not below `web`. */
const withoutMetrics = /^src\/((web\/)?(ui|dashboards)|config\/(?!saved|operator)|server\/simulation|cli\/(?!serve))/

/**
 * Also finds metrics that only a hive, a bucket or a mechanism of discovery has. Code that defines no metrics is left
 * out.
 */
function metricsInSources(root) {
  const files = ['src', 'actors', 'cluster'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true }).map((file) => `${folder}/${file}`),
  )
  return files
    .filter((file) => file.endsWith('.ts') && !withoutMetrics.test(file))
    .flatMap((file) => [
      ...readFileSync(join(root, file), 'utf8').matchAll(
        /'((?:prometheus|promhive|alertmanager|pushgateway|thanos|process|nodejs|go|net_conntrack)_\w+[a-z\d])'/g,
      ),
    ])
    .map(([, name]) => `metric ${name}`)
}

async function commandItems(root, command) {
  const child = launch(root, [command])
  await child.exited
  return printed(child)
}

/**
 * Arguments for each server. `serve` scrapes itself, evaluates a rule and writes to itself, so that the metrics of
 * these parts exist.
 */
function serverFlags(directory, address) {
  const file = (name, content) => (writeFileSync(join(directory, name), JSON.stringify(content)), join(directory, name))
  return {
    serve: (has) => [
      `--storage.tsdb.path=${directory}/data`,
      '--web.enable-admin-api',
      '--web.enable-lifecycle',
      '--web.enable-remote-write-receiver',
      `--config.file=${file('prometheus.yml', {
        global: { scrape_interval: '1s', evaluation_interval: '1s' },
        scrape_configs: [{ job_name: 'self', static_configs: [{ targets: [address] }] }],
        rule_files: [file('rules.yml', { groups: [{ name: 'g', rules: [{ record: 'r', expr: 'up' }] }] })],
        ...(['actors/remote-write', 'src/remote-write', 'src/storage/remote-write'].some(has) && {
          remote_write: [{ url: `http://${address}/api/v1/write` }],
        }),
      })}`,
      '--scrape.discovery-reload-interval=100ms',
    ],
    alertmanager: () => [
      `--storage.path=${directory}/data`,
      '--cluster.listen-address=',
      `--config.file=${file('alertmanager.yml', { route: { receiver: 'none' }, receivers: [{ name: 'none' }] })}`,
    ],
    pushgateway: () => ['--web.enable-admin-api', '--web.enable-lifecycle'],
  }
}

async function serverItems(root, command, has) {
  const { path, remove } = temporaryDirectory()
  const address = `127.0.0.1:${await freePort()}`
  const child = launch(root, [command, `--web.listen-address=${address}`, ...serverFlags(path, address)[command](has)])
  const get = (route) => fetch(`http://${address}${route}`)
  try {
    await until(`${command} is ready`, async () => child.ended || (await get('/-/ready')).ok, 50_000)
    if (child.ended) throw new Error(child.log)
    if (command === 'serve')
      await until(
        'a rule has a result',
        async () => (await (await get('/api/v1/query?query=r')).json()).data.result.length > 0,
        30_000,
      )
    const text = await (await get('/metrics')).text()
    return [...printed(child), ...Array.from(text.matchAll(/^# TYPE (\S+)/gm), ([, name]) => `metric ${name}`)]
  } finally {
    await child.stop('SIGKILL')
    remove()
  }
}

/** @param root of a checkout. */
export async function publicInterface(root) {
  const has = (path) => existsSync(join(root, path))
  const servers = ['serve', 'alertmanager', 'pushgateway'].filter((command) => has(`src/cli/${command}`))
  const commands = ['tool', 'amtool', 'sim', 'chaos', 'init', 'add', 'completion', 'try', 'migrate', 'join'].filter(
    (command) => has(`src/cli/${command}`),
  )
  if (has('src/cli/tool/cluster.ts')) commands.push('cluster')
  if (has('src/cli/add')) commands.push('remove')
  if (has('src/cli/backup')) commands.push('backup', 'restore')
  if (has('src/cli/report')) commands.push('report')
  if (has('src/cli/status-page')) commands.push('status-page')
  if (has('src/cli/user')) commands.push('user')
  if (has('src/cli/status')) commands.push('list', 'status', 'check')
  if (has('src/cli/status/dismiss.ts')) commands.push('dismiss')
  // All of them load their sources. On a small machine, the commands would delay the servers beyond their time to start
  const ofServers = await Promise.all(servers.map((command) => serverItems(root, command, has)))
  const ofCommands = await Promise.all(commands.map((command) => commandItems(root, command)))
  return new Set([...ofServers.flat(), ...ofCommands.flat(), ...packageItems(root), ...metricsInSources(root)])
}

/** The words by which a manual shows an item. */
function nameInDocs(item) {
  const [kind, ...words] = item.split(' ')
  const last = words.at(-1)
  if (kind === 'script') return last === 'test' || last === 'start' ? `npm ${last}` : `npm run ${last}`
  // The manual names a path once, although it is also served below these prefixes
  if (kind === 'route') return last.replace(/^(\/(mimir|prometheus|alertmanager)(?=\/))+|\/[:*].*/g, '')
  if (kind === 'flag') return last.replace(/^--(no-)?|=.*/g, '')
  return last.split('.').at(-1)
}

/** The manual promises upstream's metrics, APIs, tools and library as a whole, and does not list their parts. */
const ofUpstream = /^(metric (?!promhive_)|route .*\/(api\/v\d\/|grpc\.)|flag (am)?tool |export promhive\/prom-client )/

/** The items that the user docs of a checkout show. An item stays if another one has the same name there. */
export function documented(items, root) {
  const pages = globSync(['README.md', 'SECURITY.md', 'docs/**/*.md'], { cwd: root, exclude: ['docs/internals/**'] })
  const text = pages.map((page) => readFileSync(join(root, page), 'utf8')).join('\n')
  return [...items].filter(
    (item) => ofUpstream.test(item) || new RegExp(`${RegExp.escape(nameInDocs(item))}(?!\\w)`).test(text),
  )
}
