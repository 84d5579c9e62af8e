// A hive in containers: the image that the Dockerfile makes, each node with a host of its own, and a network that can be cut.
import type { StartedNetwork, StartedTestContainer } from 'testcontainers'

/** Loaded on first use, because it takes a second and most runs skip these tests. */
const testcontainers = () => import('testcontainers')

const root = `${import.meta.dirname}/../../..`
/** One that is there already, in place of what the Dockerfile makes. */
const built = process.env['PROMHIVE_IMAGE']

export class ContainerHive {
  readonly #network: StartedNetwork
  readonly #running: StartedTestContainer[] = []
  readonly #nodes: readonly string[]

  private constructor(network: StartedNetwork, nodes: readonly string[]) {
    this.#network = network
    this.#nodes = nodes
  }

  /** A nats-server and as many nodes, which are called node-0, node-1 and so on. */
  static async start(config: string, size: number): Promise<ContainerHive> {
    const { GenericContainer, Network, Wait } = await testcontainers()
    const image = built === undefined ? await GenericContainer.fromDockerfile(root).build('promhive', { deleteOnExit: false }) : null
    const names = Array.from({ length: size }, (_, number) => `node-${number}`)
    const hive = new ContainerHive(await new Network().start(), names)
    try {
      const nats = new GenericContainer('nats:2-alpine').withCommand(['--jetstream', '--store_dir=/data']).withNetworkAliases('nats')
      hive.#running.push(await nats.withNetwork(hive.#network).withWaitStrategy(Wait.forLogMessage('Server is ready')).start())
      for (const name of names) {
        const node = (image ?? new GenericContainer(built!))
          .withCommand([
            'serve',
            '--config.file=/promhive.yml',
            '--storage.tsdb.path=/data',
            '--cluster.nats=nats://nats:4222',
            '--cluster.shards=4',
            '--web.enable-remote-write-receiver',
          ]) // prettier-ignore
          .withCopyContentToContainer([{ content: config, target: '/promhive.yml' }])
          .withNetwork(hive.#network)
          .withNetworkAliases(name)
          .withHostname(name)
          .withWaitStrategy(Wait.forLogMessage('Server is ready'))
        hive.#running.push(await node.start())
      }
    } catch (thrown) {
      await hive.close()
      throw thrown
    }
    return hive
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
    const { output } = await this.#container(node).exec(['node', '-e', program, Buffer.from(body ?? []).toString('base64')])
    return output === '' ? undefined : (JSON.parse(output) as Answer)
  }

  /** Takes a node off the network, or all others and the nats-server out of its sight, which is the same. */
  async cut(node: number): Promise<void> {
    await (await this.#link()).disconnect({ Container: this.#container(node).getId(), Force: true })
  }

  async mend(node: number): Promise<void> {
    await (await this.#link()).connect({ Container: this.#container(node).getId(), EndpointConfig: { Aliases: [this.#nodes[node]!] } })
  }

  /** Ends a node as a crash does. */
  async kill(node: number): Promise<void> {
    const { container } = await (await testcontainers()).getContainerRuntimeClient()
    await container.getById(this.#container(node).getId()).kill()
  }

  async revive(node: number): Promise<void> {
    const { container } = await (await testcontainers()).getContainerRuntimeClient()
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
    const { network } = await (await testcontainers()).getContainerRuntimeClient()
    return network.getById(this.#network.getId())
  }
}
