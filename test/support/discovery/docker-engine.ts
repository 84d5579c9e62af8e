// A real Docker engine of its own, with its files in a temporary directory and its API on a socket there.
// No image is pulled: containers run programs of this machine.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { missingPrograms, Process, temporaryDirectory, until } from '../processes.ts'

const run = promisify(execFile)
const missing = missingPrograms('dockerd', 'docker')
export const missingDocker =
  missing !== '' ? missing : process.getuid?.() === 0 ? '' : 'skipped: only root can start dockerd'

/** What a container needs to run `sleep`. */
export const programs = ['/usr', '/lib', '/lib64']

export class DockerEngine {
  readonly #directory = temporaryDirectory()
  readonly host = `unix://${this.#directory.path}/socket`
  readonly #process: Process

  private constructor() {
    const at = this.#directory.path
    const own = [`--data-root=${at}/data`, `--exec-root=${at}/exec`, `--pidfile=${at}/pid`, `--host=${this.host}`]
    this.#process = new Process('dockerd', [...own, '--iptables=false', '--bridge=none', '--storage-driver=vfs'])
  }

  static async start(): Promise<DockerEngine> {
    const engine = new DockerEngine()
    await until('the engine answers', () => engine.docker('version').then(() => true), 30_000)
    const nothing = `${engine.#directory.path}/nothing.tar`
    await run('tar', ['--create', '--file', nothing, '--files-from', '/dev/null'])
    await engine.docker('import', nothing, 'empty:1')
    return engine
  }

  /** `docker …` @returns what it prints. */
  async docker(...words: readonly string[]): Promise<string> {
    const { stdout } = await run('docker', ['--host', this.host, ...words])
    return stdout.trim()
  }

  async stop(): Promise<void> {
    const networks = await this.docker('network', 'ls', '--quiet', '--filter=driver=bridge').catch(() => '')
    for (const network of networks.split('\n')) await this.docker('network', 'rm', network).catch(() => {})
    await this.#process.stop('SIGTERM', 30_000)
    this.#directory.remove()
  }
}
