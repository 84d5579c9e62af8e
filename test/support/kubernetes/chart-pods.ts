// Runs the pods of rendered StatefulSets as processes. Arguments and files are the rendered ones, except that mounted
// directories become temporary ones, the pods' addresses become ports of loopback, and the API server is a mock.
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { get as getHttp } from 'node:http'
import { get as getHttps } from 'node:https'
import { join } from 'node:path'
import { named, podOf } from './helm.ts'
import { KubernetesApi } from './api.ts'
import { serveKubernetes } from './http.ts'
import { freePort, Process, temporaryDirectory, until } from '../processes.ts'
import { node, program } from '../server.ts'

export const natsProgram = process.env['NATS_SERVER'] ?? 'nats-server'
/** Debian's nats-server is older than the chart's image, and does not know sync_interval. */
export const forInstalledNats = (config) =>
  /v2\.9\./.test(execFileSync(natsProgram, ['--version'], { encoding: 'utf8' }))
    ? config.replace(/sync_interval.*/, '')
    : config

/** Resolves when the readiness probes of all pods succeed. */
export async function startPods(firstObjects, api = new KubernetesApi()) {
  const directory = temporaryDirectory()
  const served = await serveKubernetes(api)
  const kubeconfig = join(directory.path, 'kubeconfig')
  writeFileSync(kubeconfig, served.kubeconfig)
  const pods = []
  const addresses = new Map()
  for (const { metadata, spec } of firstObjects.filter(({ kind }) => kind === 'StatefulSet')) {
    for (let i = 0; i < spec.replicas; i++) {
      const pod = { name: `${metadata.name}-${i}`, set: metadata.name, addresses: new Map() }
      Object.assign(pod, specOf(pod, firstObjects))
      for (const { name, containerPort } of pod.container.ports) {
        const address = pod.addresses.get(containerPort) ?? `127.0.0.1:${await freePort()}`
        pod.addresses.set(containerPort, address).set(name, address)
        addresses.set(`${pod.name}.${spec.serviceName}:${containerPort}`, address)
      }
      pods.push(pod)
    }
  }

  const start = (pod) => {
    const { name, command = [natsProgram], args, volumeMounts } = pod.container
    const home = join(directory.path, pod.name)
    const mounted = new RegExp(
      `(?<=[=\\s"'])(?:${volumeMounts.map(({ mountPath }) => RegExp.escape(mountPath)).join('|')})(?![\\w.-])`,
      'g',
    )
    const local = (text) =>
      text
        .replaceAll('$(POD_NAME)', pod.name)
        .replace(
          /(?:0\.0\.0\.0|\[\$\(POD_IP\)\]):(\d+)/g,
          (address, port) => pod.addresses.get(Number(port)) ?? address,
        )
        .replace(/[\w.-]+:\d+/g, (address) => addresses.get(address) ?? address)
        .replace(mounted, (path) => home + path)
    for (const { name: volumeName, mountPath } of volumeMounts) {
      mkdirSync(home + mountPath, { recursive: true })
      const volume = pod.volumes.find((one) => one.name === volumeName)
      for (const [file, text] of filesOf(volume, pod.objects))
        writeFileSync(join(home + mountPath, file), local(file === 'nats.conf' ? forInstalledNats(text) : text))
    }
    // Discovery must not find the cluster in which the tests may run
    const env = { POD_NAME: pod.name, KUBERNETES_SERVICE_HOST: '' }
    if (name === 'nats') return new Process(command[0], [...command.slice(1), ...args].map(local), env)
    const reader = name === 'alertmanager' ? 'configs' : 'monitors'
    const access = args.some((arg) => arg.startsWith('--kubernetes.'))
      ? [`--kubernetes.${reader}.kubeconfig-file=${kubeconfig}`]
      : []
    return new Process(
      node,
      [program, ...args.map(local), `--web.listen-address=${pod.addresses.get('http')}`, ...access],
      env,
    )
  }
  const ready = async (pod) => {
    pod.process = start(pod)
    const { scheme = 'HTTP', port, path } = pod.container.readinessProbe.httpGet
    const probe = `${scheme.toLowerCase()}://${pod.addresses.get(port)}${path}`
    /** A GET of a path below the pod's route prefix. */
    pod.get = (route, auth) => request(probe.replace(/\/-\/\w+$/, route), auth)
    const isOver = async () => pod.process.ended || (await request(probe)).status === 200
    const failure = await until(`${pod.name} is ready`, isOver, 120_000, 100).then(
      () => (pod.process.ended ? `${pod.name} has ended` : ''),
      String,
    )
    if (failure !== '') throw new Error(`${failure}\n${pod.process.log}`)
  }
  /** Restarts a pod with its volumes and addresses, as a rollout of these objects does. */
  const replace = async (pod, objects) => {
    await pod.process.stop()
    await ready(Object.assign(pod, specOf(pod, objects)))
  }
  const stop = async () => {
    await Promise.all(pods.map(({ process: child }) => child?.stop('SIGKILL')))
    await served.close()
    directory.remove()
  }
  const of = (container) => pods.filter((pod) => pod.container.name === container)
  try {
    await Promise.all(of('nats').map(ready))
    await Promise.all([...of('alertmanager'), ...of('promhive')].map(ready))
  } catch (thrown) {
    await stop()
    throw thrown
  }
  return { servers: of('promhive'), alertmanagers: of('alertmanager'), nats: of('nats'), replace, stop }
}

function specOf(pod, objects) {
  const { containers, volumes } = podOf(objects, pod.set)
  return { container: containers[0], volumes, objects }
}

function filesOf(volume, objects) {
  return (volume?.projected?.sources ?? [volume ?? {}]).flatMap(({ configMap, secret }) => {
    const source = configMap
      ? named(objects, 'ConfigMap', configMap.name)
      : secret && named(objects, 'Secret', secret.secretName)
    return Object.entries(source?.data ?? source?.stringData ?? {})
  })
}

/** Like the kubelet, does not verify certificates. */
function request(url, auth) {
  return new Promise((resolve, reject) => {
    const options = { auth, rejectUnauthorized: false, agent: false, signal: AbortSignal.timeout(20_000) }
    const get = url.startsWith('https') ? getHttps : getHttp
    get(url, options, (response) => {
      response
        .toArray()
        .then((chunks) => resolve({ status: response.statusCode, text: Buffer.concat(chunks).toString() }), reject)
    }).on('error', reject)
  })
}
