// A hive of real processes on loopback, each started by `promhive start` in a copy of one directory of `init`.
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { appendFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import type { ClusterStatus } from '../../../protocols/http/cluster-responses.ts'
import { freePort, Process, temporaryDirectory, until } from '../processes.ts'
import { node, program } from '../server.ts'
import { freePeerPort, natsPidIn } from './managed-hive.ts'

type Ports = Readonly<{ web: number; alertmanager: number; peer: number }>

export const password = 'a-long-password'
const template = 'template'
const startMs = 120_000

export class InitHive {
  readonly #root = temporaryDirectory()
  readonly #ports = new Map<string, Ports>()
  readonly #processes = new Map<string, Process>()
  readonly passwordFlag = `--password-file=${this.#root.path}/password`

  constructor() {
    onTestFinished(async ({ task }) => {
      await this.kill(...this.#processes.keys())
      if (task.result?.state === 'fail') for (const [name, { log }] of this.#processes) console.log(`${name}:\n${log}`)
      this.#root.remove()
    })
  }

  /** @param commands run after `init`, before its files are copied. */
  async found(names: readonly string[], commands: readonly string[] = []): Promise<void> {
    const secretFile = join(this.#root.path, 'secret')
    writeFileSync(secretFile, randomBytes(32).toString('hex'))
    writeFileSync(join(this.#root.path, 'password'), password)
    mkdirSync(this.path(template))
    const init = `init --no-notifications --ports=${await freePort()} ${this.passwordFlag} ${await addressFlags()}`
    for (const command of [init, ...commands]) expect(await this.run(template, command)).toMatch(/^0: /)

    for (const name of names) {
      const peer = await freePeerPort([...this.#ports.values()].map((ports) => ports.peer))
      const ports = { web: await freePort(), alertmanager: await freePort(), peer }
      this.#ports.set(name, ports)
      cpSync(this.path(template), this.path(name), { recursive: true })
      writeFileSync(
        this.path(name, 'promhive.flags'),
        this.read(name, 'promhive.flags').replace(/^.*listen-a.*\n/gm, ''),
      )
      const flags = [
        `--web.listen-address=127.0.0.1:${ports.web}`,
        `--alertmanager.web.listen-address=127.0.0.1:${ports.alertmanager}`,
        '--storage.workers=1',
        `--cluster.secret-file=${secretFile}`,
        `--cluster.name=${name}`,
        `--cluster.listen-address=127.0.0.1:${peer}`,
        name === names[0] ? '--cluster.init' : `--cluster.join=127.0.0.1:${this.#ports.get(names[0])!.peer}`,
      ]
      appendFileSync(this.path(name, 'promhive.flags'), `${flags.join('\n')}\n`)
      await this.start(name)
    }
    await until('the hive has settled', async () => (await this.status(names[0])).settled, startMs, 500)
  }

  path(name: string, file = ''): string {
    return join(this.#root.path, name, file)
  }

  portsOf(name: string): Ports {
    return this.#ports.get(name)!
  }

  pidOf(name: string): number {
    return this.#processes.get(name)!.pid
  }

  read(name: string, file: string): string {
    return readFileSync(this.path(name, file), 'utf8')
  }

  /** Resolves with the exit code and the output. */
  run(name: string, commandLine: string): Promise<string> {
    return new Promise((resolve) => {
      execFile(node, [program, ...commandLine.split(' ')], { cwd: this.path(name) }, (error, stdout, stderr) =>
        resolve(`${error?.code ?? 0}: ${stdout}${stderr}`),
      ).stdin!.end()
    })
  }

  async start(name: string): Promise<void> {
    this.#processes.set(
      name,
      new Process('sh', ['-c', 'cd "$0" && exec "$@"', this.path(name), node, program, 'start']),
    )
    await until(`${name} is ready`, async () => (await this.request(name, '/-/ready')).ok, startMs, 500)
  }

  async kill(...names: string[]): Promise<void> {
    await Promise.all(names.map((name) => this.#processes.get(name)!.stop('SIGKILL')))
    await until('their NATS has ended', () => names.every((name) => natsPidIn(`${this.path(name)}/`) === null))
  }

  request(name: string, path: string, login = `admin:${password}`, method = 'GET', body?: string): Promise<Response> {
    const ports = this.#ports.get(name)!
    const port = path.startsWith('/api/v2/') ? ports.alertmanager : ports.web
    return fetch(`http://127.0.0.1:${port}${path}`, {
      method,
      headers: { authorization: `Basic ${btoa(login)}` },
      body,
    })
  }

  async status(name: string): Promise<ClusterStatus> {
    return (await (await this.request(name, '/api/v1/cluster')).json()).data
  }
}

const addressFlags = async (): Promise<string> =>
  `--web.listen-address=127.0.0.1:${await freePort()} --alertmanager.web.listen-address=127.0.0.1:${await freePort()}`
