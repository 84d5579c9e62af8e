// A real ZooKeeper on a loopback port, and a hand that writes into it.
import { existsSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { freePort, installed, Process, temporaryDirectory, until } from '../processes.ts'

const jar = '/usr/share/java/zookeeper.jar'
export const missingZookeeper = installed('java') && existsSync(jar) ? '' : 'skipped: java or zookeeper not installed'

export class Zookeeper {
  readonly port: number
  readonly #directory = temporaryDirectory()
  #process: Process

  private constructor(port: number) {
    this.port = port
    const lines = [
      `dataDir=${this.#directory.path}`,
      `clientPort=${port}`,
      'clientPortAddress=127.0.0.1',
      'admin.enableServer=false',
      'tickTime=500', // sessions may be as short as one second
    ]
    writeFileSync(join(this.#directory.path, 'zoo.cfg'), lines.join('\n'))
    this.#process = this.#spawn()
  }

  static async start(): Promise<Zookeeper> {
    const server = new Zookeeper(await freePort())
    await server.#ready()
    return server
  }

  #spawn(): Process {
    const memory = ['-Xmx128m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']
    const main = 'org.apache.zookeeper.server.ZooKeeperServerMain'
    return new Process('java', [...memory, '-cp', jar, main, join(this.#directory.path, 'zoo.cfg')])
  }

  async #ready(): Promise<void> {
    await until('ZooKeeper answers', () => this.exists('/zookeeper'), 60_000, 100)
  }

  async down(): Promise<void> {
    await this.#process.stop('SIGKILL')
  }

  async up(): Promise<void> {
    this.#process = this.#spawn()
    await this.#ready()
  }

  async stop(): Promise<void> {
    if (!this.#process.ended) await this.#process.stop('SIGKILL')
    this.#directory.remove()
  }

  /** Makes a node, or gives it other data. */
  async set(path: string, data: string): Promise<void> {
    const everybodyMayDoAll = [int(1), int(31), bytes('world'), bytes('anyone')]
    if ((await this.#do(1, bytes(path), bytes(data), ...everybodyMayDoAll, int(0))) === -110)
      await this.#do(5, bytes(path), bytes(data), int(-1))
  }

  async remove(path: string): Promise<void> {
    await this.#do(2, bytes(path), int(-1))
  }

  async exists(path: string): Promise<boolean> {
    return (await this.#do(3, bytes(path), Buffer.of(0))) === 0
  }

  /** One operation in a session of its own. @returns the error's number; 0 = none. */
  #do(operation: number, ...rest: Buffer[]): Promise<number> {
    return new Promise((resolve, reject) => {
      const hello = Buffer.concat([
        int(0),
        Buffer.alloc(8),
        int(10_000),
        Buffer.alloc(8),
        int(16),
        Buffer.alloc(16),
        Buffer.of(0),
      ])
      const socket = connect(this.port, '127.0.0.1')
      let got = Buffer.alloc(0)
      socket.on('error', reject).on('close', () => reject(new Error('closed')))
      // a server that is just starting takes connections and forgets them
      socket.setTimeout(1_000, () => socket.destroy())
      socket.write(Buffer.concat([bytes(hello), bytes(Buffer.concat([int(1), int(operation), ...rest]))]))
      socket.on('data', (part) => {
        got = Buffer.concat([got, part])
        const second = got.length < 4 ? Infinity : 4 + got.readInt32BE(0)
        if (got.length < second + 20) return
        resolve(got.readInt32BE(second + 16))
        socket.end(bytes(Buffer.concat([int(2), int(-11)])))
      })
    })
  }
}

function int(value: number): Buffer {
  const out = Buffer.alloc(4)
  out.writeInt32BE(value)
  return out
}

function bytes(value: string | Buffer): Buffer {
  const content = Buffer.from(value)
  return Buffer.concat([int(content.length), content])
}
