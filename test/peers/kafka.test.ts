// An Alertmanager writes its events to a real broker.
// KAFKA_BROKER is the `host:port` of one without TLS, on which topics may be created and deleted.
import { writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { expect, it } from 'vitest'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

const broker = process.env['KAFKA_BROKER'] ?? ''
const client = { clientId: 'test', bootstrapBrokers: [broker] }

const outputs = [
  { name: 'none', acks: 'none' },
  { name: 'gzip', compression: 'gzip', acks: 'all' },
  { name: 'snappy', compression: 'snappy' },
  { name: 'lz4', compression: 'lz4' },
  { name: 'zstd', compression: 'zstd' },
  { name: 'protobuf', compression: 'zstd', format: 'protobuf' },
  { name: 'small' },
]

it(
  'events arrive in order with every compression, and refused ones are counted',
  { timeout: 180_000 },
  async (context) => {
    context.skip(broker === '', 'KAFKA_BROKER does not name a broker')
    const { Admin, Consumer } = await import('@platformatic/kafka')
    const prefix = `promhive-test-${Date.now()}-`
    const topics = outputs.map(({ name }) => prefix + name)
    const admin = new Admin(client)
    await admin.createTopics({ topics: topics.slice(0, -1), partitions: 3 })
    await admin.createTopics({ topics: topics.slice(-1), configs: [{ name: 'max.message.bytes', value: '1000' }] })
    const home = temporaryDirectory()
    const brokers = [`127.0.0.1:${await freePort()}`, broker]
    const kafka_outputs = outputs.map((output) => ({ ...output, brokers, topic: prefix + output.name }))
    const config = {
      route: { receiver: 'r', group_wait: '1h' },
      receivers: [{ name: 'r' }],
      event_recorder: { kafka_outputs },
    }
    writeFileSync(`${home.path}/am.yml`, JSON.stringify(config))
    const address = `127.0.0.1:${await freePort()}`
    const flags = [
      `--config.file=${home.path}/am.yml`,
      `--storage.path=${home.path}`,
      `--web.listen-address=${address}`,
    ]
    const child = new Process(node, [
      program,
      'alertmanager',
      ...flags,
      '--cluster.listen-address=',
      '--enable-feature=event-recorder',
    ])
    const consumer = new Consumer({ ...client, groupId: prefix })
    context.onTestFinished(async () => {
      await child.stop('SIGKILL')
      await consumer.close(true)
      await admin.deleteTopics({ topics })
      await admin.close()
      home.remove()
    })

    await until('the start', async () => (await fetch(`http://${address}/-/ready`)).ok, 60_000)
    // together larger than a batch
    const names = Array.from({ length: 300 }, (_, i) => `Alert${i}x`)
    const body = JSON.stringify(
      names.map((alertname) => ({ labels: { alertname }, annotations: { text: 'ü'.repeat(2000) } })),
    )
    await fetch(`http://${address}/api/v2/alerts`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    })
    const errors = async () =>
      (await (await fetch(`http://${address}/metrics`)).text()).match(/^.*kafka_produce_errors_total\{.*\}/gm)
    await until('the refusal', async () => (await errors())?.some((line) => line.includes('small')), 60_000)
    expect(await errors()).toEqual([expect.stringMatching(/(?=.*output="kafka:small")(?=.*error_type="broker")/)])
    expect(await child.stop(), child.log).toBe(0)

    const received = new Map(topics.slice(0, -1).map((topic) => [topic, [] as string[]]))
    const stream = await consumer.consume({
      topics: [...received.keys()],
      mode: 'earliest',
      maxWaitTime: 100,
      autocommit: false,
    })
    const keys = new Set<string>()
    stream.on('data', ({ topic, key, partition, value }) => {
      keys.add(`${key.toString()} in ${partition}`)
      received.get(topic)!.push(value.toString())
    })
    const alertsOf = (events: string[]) => [...new Set(events.flatMap((event) => /Alert\d+x/.exec(event)?.[0] ?? []))]
    await until(
      'all events',
      () => [...received.values()].every((events) => alertsOf(events).length === names.length),
      60_000,
    )
    expect([...keys]).toEqual([expect.stringContaining(`${hostname()} in `)])
    for (const [topic, events] of received) {
      expect(alertsOf(events), topic).toEqual(names)
      expect(events[0]!.startsWith('{"@timestamp"'), topic).toBe(!topic.endsWith('protobuf'))
    }
  },
)
