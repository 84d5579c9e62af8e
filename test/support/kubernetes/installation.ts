// The chart in a new namespace of a real cluster. Every command names KUBE_TEST_CONTEXT, so that the tests never use
// whichever cluster is the current one.
import { execFile, execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { mergeValues } from '../../../src/config/chart/helm-values.ts'
import { Process, temporaryDirectory, until } from '../processes.ts'
import { root } from '../server.ts'
import { chartDirectory, helm } from './helm.ts'

const { KUBERNETES, KUBE_TEST_CONTEXT: context, KUBE_TEST_VALUES, KUBE_TEST_LOGS, PROMHIVE_IMAGE } = process.env
export const skipped = KUBERNETES === '1' && context ? '' : '(skipped: run npm run test:kubernetes)'
/** The image of the last release, if there is one. */
export const previousImage = process.env['PROMHIVE_PREVIOUS_IMAGE']
export const stepMs = 900_000
/** For `expect.poll`. The kubelet needs over a minute to update mounted files. */
export const patiently = { timeout: 300_000, interval: 3_000 }

function imageValues(image) {
  const [, repository, tag] = /^(.+):([^:/]+)$/.exec(image)
  return { image: { repository, tag } }
}

async function run(program, args, input) {
  const running = promisify(execFile)(program, args, { maxBuffer: 256 << 20, timeout: stepMs })
  // A program that ends without reading its input reports that by its exit code
  running.child.stdin.on('error', () => {}).end(JSON.stringify(input))
  return (await running).stdout
}

export class Installation {
  readonly namespace = `promhive-test-${randomUUID().slice(0, 8)}`
  readonly #target = [`--context=${context}`, `--namespace=${this.namespace}`]

  /** @param command arguments, separated by spaces. */
  kubectl(command, input?) {
    return run('kubectl', [...this.#target, ...command.split(' ')], input)
  }

  helm(args, input?) {
    return run(helm, [`--kube-context=${context}`, `--namespace=${this.namespace}`, ...args], input)
  }

  async object(name) {
    return JSON.parse(await this.kubectl(`get ${name} --output=json --show-managed-fields`))
  }

  /** Installs or upgrades, and waits for the pods. Earlier values are not reused. Returns Helm's output. */
  deploy(values, chart = chartDirectory) {
    const files = [...(KUBE_TEST_VALUES ? [KUBE_TEST_VALUES] : []), '-'].map((file) => `--values=${file}`)
    const args = ['upgrade', 'promhive', chart, '--install', '--create-namespace', '--wait', '--timeout=10m', ...files]
    return this.helm(args, mergeValues(imageValues(PROMHIVE_IMAGE), values))
  }

  /** Installs the chart of an earlier commit, with the image of the last release. */
  async deployEarlier(commit, values) {
    const { path, remove } = temporaryDirectory()
    execFileSync('sh', ['-c', 'git archive "$0" charts | tar -x -C "$1"', commit, path], { cwd: root })
    await this.deploy({ ...values, ...imageValues(previousImage) }, join(path, 'charts/promhive')).finally(remove)
  }

  /**
   * Upgrades to this chart and image with the installed values, as the manual does.
   * @param settings changes, such as `hive.enabled=true`.
   */
  upgrade(...settings) {
    const changes = settings.map((setting) => `--set=${setting}`)
    const flags = ['--reset-then-reuse-values', '--values=-', ...changes, '--wait', '--timeout=10m']
    return this.helm(['upgrade', 'promhive', chartDirectory, ...flags], imageValues(PROMHIVE_IMAGE))
  }

  async restart(...statefulSets) {
    await this.kubectl(`rollout restart statefulset ${statefulSets.join(' ')}`)
    for (const name of statefulSets) await this.kubectl(`rollout status statefulset ${name} --timeout=10m`)
  }

  /** Evicts a pod as soon as its disruption budget allows that, as `kubectl drain` does, and waits until it is gone. */
  async evict(name) {
    const uid = async () => (await this.object(`pod/${name}`)).metadata.uid
    const evicted = await uid()
    const path = `/api/v1/namespaces/${this.namespace}/pods/${name}/eviction`
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }
    await until(`${name} is evicted`, () => this.kubectl(`create --raw ${path} -f -`, eviction), 600_000, 1_000)
    await until(`${name} is replaced`, async () => (await uid()) !== evicted, patiently.timeout, 1_000)
  }

  async ready(...pods) {
    const wait = () => this.kubectl(`wait --for=condition=Ready --timeout=1m pod ${pods.join(' ')}`)
    await until(`${pods.join(', ')} are ready`, wait, 600_000, 1_000)
  }

  /** A GET through the API server. @param target such as `services/promhive:9090`. */
  async get(target, path) {
    return JSON.parse(await this.kubectl(`get --raw /api/v1/namespaces/${this.namespace}/${target}/proxy${path}`))
  }

  /** Rejects if the result has warnings. */
  async query(expression, target = 'services/promhive:9090') {
    const { data, warnings } = await this.get(target, `/api/v1/query?query=${encodeURIComponent(expression)}`)
    if (warnings?.length > 0) throw new Error(warnings.join('\n'))
    return data.result
  }

  async values(expression) {
    return (await this.query(expression)).map(({ value }) => Number(value[1]))
  }

  /** Makes the server reachable for a browser. */
  async forward() {
    const child = new Process('kubectl', [...this.#target, 'port-forward', 'service/promhive', ':9090'])
    const [address] = await until('the port is forwarded', () => /127\.0\.0\.1:\d+/.exec(child.log))
    return { url: `http://${address}`, stop: () => child.stop() }
  }

  async remove() {
    if (KUBE_TEST_LOGS) {
      mkdirSync(KUBE_TEST_LOGS, { recursive: true })
      for (const { metadata } of (await this.object('pods')).items) {
        const log = await this.kubectl(`logs --timestamps ${metadata.name}`).catch(String)
        writeFileSync(join(KUBE_TEST_LOGS, `${this.namespace}-${metadata.name}.log`), log)
      }
    }
    await this.helm(['uninstall', 'promhive', '--ignore-not-found'])
    await this.kubectl(`delete namespace ${this.namespace} --ignore-not-found`)
  }
}
