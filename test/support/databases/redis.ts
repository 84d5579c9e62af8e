// A real Redis with its default settings. REDIS_SERVER and REDIS_EXPORTER name other programs than Debian's.
import { chmodSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../../src/core/ports/node/net/free-port.ts'
import { Database, exporterPassword } from './database.ts'

const redisServer = process.env['REDIS_SERVER'] ?? 'redis-server'
const redisExporter = process.env['REDIS_EXPORTER'] ?? 'prometheus-redis-exporter'
export const redisPrograms = [redisServer, 'redis-cli', redisExporter]

const exporterRights =
  '+ping +info +config|get +client|setname +command|info +slowlog|get +slowlog|len +latency|latest +latency|histogram'

export class Redis extends Database {
  protected readonly pingText = 'PING'
  protected readonly workTexts = ['INCR orders', 'GET orders']
  readonly exporter = redisExporter
  /** After SIGTERM, Redis would not end while it cannot save. */
  protected readonly stopSignal = 'SIGKILL'
  readonly #dataPath = join(this.path, 'data')
  readonly #flags: readonly string[]

  private constructor(port: number, flags: readonly string[]) {
    super(port)
    this.#flags = flags
  }

  static async primary(flags: readonly string[] = []): Promise<Redis> {
    const server = new Redis(await freePort(), flags)
    await server.run(['mkdir', server.#dataPath])
    await server.start()
    return server
  }

  replica(): Promise<Redis> {
    return Redis.primary(['--replicaof', '127.0.0.1', `${this.port}`])
  }

  /** Writes values of 10 kB until `isDone` holds, or at most 30 MB. */
  async fill(isDone: (usedBytes: number) => boolean = () => false): Promise<void> {
    for (let batch = 0; batch < 100; batch++) {
      if (isDone(Number(/^used_memory:(\d+)/m.exec(await this.send('INFO memory'))![1]))) return
      const pairs = Array.from({ length: 30 }, (_, i) => [`filler:${batch}:${i}`, 'x'.repeat(10_000)])
      await this.send(`MSET ${pairs.flat().join(' ')}`)
    }
  }

  setWritable(isWritable: boolean): void {
    chmodSync(this.#dataPath, isWritable ? 0o700 : 0o500)
  }

  protected serverCommand(): string[] {
    const user = ['--user', 'prometheus', 'on', `>${exporterPassword}`, ...exporterRights.split(' ')]
    const address = ['--bind', '127.0.0.1', '--port', `${this.port}`]
    return [redisServer, ...address, '--dir', this.#dataPath, ...user, ...this.#flags]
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
