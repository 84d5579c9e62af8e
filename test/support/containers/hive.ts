// A hive in containers: the image that the Dockerfile makes, each node with a host of its own, and a network that can
// be cut.
import type { StartedNetwork, StartedTestContainer } from 'testcontainers'
import { buildImage, engine, testcontainers } from './engine.ts'

export class ContainerHive {
  readonly #network: StartedNetwork
  readonly #image: string
  readonly #config: string
  /** The nats-server, and then the nodes. */
  readonly #running: StartedTestContainer[] = []

  private constructor(network: StartedNetwork, image: string, config: string) {
    this.#network = network
    this.#image = image
    this.#config = config
  }

  /** A nats-server and `size` nodes. */
  static async start(config: string, size: number): Promise<ContainerHive> {
    const { GenericContainer, Network, Wait } = await testcontainers()
    const image = await buildImage()
    const hive = new ContainerHive(await new Network().start(), image, config)
    try {
      const nats = new GenericContainer('nats:2.15.4-alpine')
        .withCommand(['--jetstream', '--store_dir=/data'])
        .withNetworkAliases('nats')
      // On podman, Testcontainers waits for every port that the image exposes
      nats.withExposedPorts(4222, 6222, 8222).withWaitStrategy(Wait.forLogMessage('Server is ready'))
      hive.#running.push(await nats.withNetwork(hive.#network).start())
      while (hive.size < size) await hive.join()
    } catch (thrown) {
      await hive.close()
      throw thrown
    }
    return hive
  }

  get size(): number {
    return this.#running.length - 1
  }

  /** Starts another node. Nodes are called node-0, node-1 and so on. */
  async join(): Promise<void> {
    const { GenericContainer, Wait } = await testcontainers()
    const name = `node-${this.size}`
    const node = new GenericContainer(this.#image)
      .withCommand([
        '--config.file=/promhive.yml',
        '--cluster.nats=nats://nats:4222',
        '--cluster.shards=4',
        '--web.enable-remote-write-receiver',
        '--web.enable-admin-api',
      ])
      .withCopyContentToContainer([{ content: this.#config, target: '/promhive.yml' }])
      .withNetwork(this.#network)
      .withNetworkAliases(name)
      .withHostname(name)
      .withExposedPorts(9090)
      .withWaitStrategy(Wait.forLogMessage('Server is ready'))
    this.#running.push(await node.start())
  }

  /** Runs `promhive cluster` in a node's container. */
  async command(node: number, ...words: readonly string[]): Promise<void> {
    const { exitCode, output } = await this.#container(node).exec(['promhive', 'cluster', ...words])
    if (exitCode !== 0) throw new Error(`promhive cluster ${words.join(' ')}: ${output}`)
  }

  /**
   * What a node answers, asked from inside its container, which a cut network does not keep from it.
   * `undefined` where it gives no answer in time.
   */
  async ask<Answer>(node: number, path: string, body?: Uint8Array): Promise<Answer | undefined> {
    const options = {
      method: body === undefined ? 'GET' : 'POST',
      headers: body === undefined ? {} : { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' },
    }
    const program = `const body = process.argv[1] ? Buffer.from(process.argv[1], 'base64') : undefined
      fetch('http://localhost:9090${path}', { ...${JSON.stringify(options)}, body, signal: AbortSignal.timeout(30_000) })
        .then(async (answer) => process.stdout.write(JSON.stringify({ status: answer.status, text: await answer.text() })), () => {})`
    const { output } = await this.#container(node).exec([
      'node',
      '-e',
      program,
      Buffer.from(body ?? []).toString('base64'),
    ])
    return output === '' ? undefined : (JSON.parse(output) as Answer)
  }

  /** Takes a node off the network, or all others and the nats-server out of its sight, which is the same. */
  async cut(node: number): Promise<void> {
    await (await this.#link()).disconnect({ Container: this.#container(node).getId(), Force: true })
  }

  async mend(node: number): Promise<void> {
    await (
      await this.#link()
    ).connect({ Container: this.#container(node).getId(), EndpointConfig: { Aliases: [`node-${node}`] } })
  }

  /** Ends a node as a crash does. */
  async kill(node: number): Promise<void> {
    const { container } = await engine()
    await container.getById(this.#container(node).getId()).kill()
  }

  async revive(node: number): Promise<void> {
    const { container } = await engine()
    await container.getById(this.#container(node).getId()).start()
  }

  async close(): Promise<void> {
    await Promise.all(this.#running.map(async (one) => one.stop({ timeout: 0 })))
    await this.#network.stop()
  }

  #container(node: number): StartedTestContainer {
    return this.#running[node + 1]!
  }

  async #link() {
    const { network } = await engine()
    return network.getById(this.#network.getId())
  }
}
