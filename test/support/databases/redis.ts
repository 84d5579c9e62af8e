// A real Redis with its default settings. REDIS_SERVER names another version than Debian's.
import { chmodSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../processes.ts'
import { Database, exporterPassword } from './database.ts'

export const redisServer = process.env['REDIS_SERVER'] ?? 'redis-server'

const exporterRights =
  '+ping +info +config|get +client|setname +command|info +slowlog|get +slowlog|len +latency|latest +latency|histogram'

export class Redis extends Database {
  protected readonly pingText = 'PING'
  /** After SIGTERM, Redis would not end while it cannot save. */
  protected readonly stopSignal = 'SIGKILL'
  readonly #dataPath = join(this.path, 'data')
  readonly #flags: readonly string[]
  readonly #program: string

  private constructor(port: number, flags: readonly string[], program: string) {
    super(port)
    this.#flags = flags
    this.#program = program
  }

  static async primary(flags: readonly string[] = [], program = redisServer): Promise<Redis> {
    const server = new Redis(await freePort(), flags, program)
    await server.run(['mkdir', server.#dataPath])
    await server.start()
    return server
  }

  replica(): Promise<Redis> {
    return Redis.primary(['--replicaof', '127.0.0.1', `${this.port}`], this.#program)
  }

  setWritable(isWritable: boolean): void {
    chmodSync(this.#dataPath, isWritable ? 0o700 : 0o500)
  }

  protected serverCommand(): string[] {
    const user = ['--user', 'prometheus', 'on', `>${exporterPassword}`, ...exporterRights.split(' ')]
    const address = ['--bind', '127.0.0.1', '--port', `${this.port}`]
    return [this.#program, ...address, '--dir', this.#dataPath, ...user, ...this.#flags]
  }

  protected clientCommand(text: string): string[] {
    return ['redis-cli', '-h', '127.0.0.1', '-p', `${this.port}`, ...text.split(' ')]
  }

  protected async exporterLogin() {
    return {
      flags: [`--redis.addr=redis://127.0.0.1:${this.port}`],
      env: { REDIS_USER: 'prometheus', REDIS_PASSWORD: exporterPassword },
    }
  }
}
