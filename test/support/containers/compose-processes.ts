// The commands and files of docker-compose.yml as processes: volumes become directories, and the containers' addresses
// become ports of loopback.
import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parse } from 'yaml'
import { forInstalledNats, natsProgram } from '../kubernetes/chart-pods.ts'
import { freePort, Process, temporaryDirectory, until } from '../processes.ts'
import { node, program, root } from '../server.ts'

const { services } = parse(readFileSync(join(root, 'docker-compose.yml'), 'utf8').replaceAll('$$', '$'), {
  merge: true,
})
export const natsServers = ['nats-1', 'nats-2', 'nats-3']
export const nodes = ['promhive', 'promhive-2']
export const alertmanagers = ['alertmanager', 'alertmanager-2']

export const directory = temporaryDirectory()
export const processes = []
const addresses = new Map()
export const volumeFile = (path) => join(directory.path, 'volumes', path)
export const at = (service, port) => addresses.get(`${services[service].hostname ?? service}:${port}`)

/** Replaces the addresses of all containers, and the paths of one. Other hosts get a closed port. */
const local = (service, text) =>
  text
    .replace(/0\.0\.0\.0:(\d+)/g, (_, port) => at(service, port))
    .replace(/(?!localhost)\b[a-z][\w-]*:\d{4}\b/g, (address) => addresses.get(address) ?? '127.0.0.1:1')
    .replace(/(?<=^|[="])\/(?=data|etc|secrets)/g, `${directory.path}/${service}/`)

/** Creates the mounts of a service, and returns its command. */
function prepare(service) {
  for (const mount of services[service].volumes) {
    const [source, path] = mount.split(':')
    const target = join(directory.path, service, path)
    mkdirSync(dirname(target), { recursive: true })
    if (source.startsWith('./')) copy(service, join(root, source), target)
    else {
      mkdirSync(volumeFile(source), { recursive: true })
      symlinkSync(volumeFile(source), target)
    }
  }
  return services[service].command.map((word) => local(service, word))
}

function copy(service, source, target) {
  if (statSync(source).isFile())
    return writeFileSync(target, local(service, forInstalledNats(readFileSync(source, 'utf8'))))
  mkdirSync(target)
  for (const name of readdirSync(source).filter((file) => file.endsWith('.yml')))
    copy(service, join(source, name), join(target, name))
}

async function start(command, args, readyUrl) {
  const child = new Process(command, args)
  processes.push(child)
  await until(`${readyUrl} is ready`, async () => child.ended || (await fetch(readyUrl)).ok, 90_000, 200)
  if (child.ended) throw new Error(child.log)
}

export const startPromhive = (args, address) =>
  start(node, [program, ...args, `--web.listen-address=${address}`], `http://${address}/-/ready`)

/** Returns a function that runs the service `secrets` again. */
export async function startCompose() {
  const ports = [
    [natsServers, [4222, 6222, 8222]],
    [nodes, [9090]],
    [alertmanagers, [9093, 9094]],
  ]
  for (const [names, numbers] of ports)
    for (const name of names)
      for (const port of numbers)
        addresses.set(`${services[name].hostname ?? name}:${port}`, `127.0.0.1:${await freePort()}`)

  const [shell, ...words] = prepare('secrets')
  const generate = () => execFileSync(shell, words)
  generate()

  const startNats = (name) => start(natsProgram, prepare(name), `http://${at(name, 8222)}/healthz`)
  const startAlertmanager = (name) =>
    startPromhive([...prepare(name), `--cluster.listen-address=${at(name, 9094)}`], at(name, 9093))
  await Promise.all([...natsServers.map(startNats), ...alertmanagers.map(startAlertmanager)])
  for (const name of nodes) await startPromhive(prepare(name), at(name, 9090))
  return generate
}

export async function stopCompose() {
  await Promise.all(processes.map((child) => child.stop('SIGKILL')))
  directory.remove()
}
