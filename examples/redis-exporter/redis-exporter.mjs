#!/usr/bin/env node
// An exporter for Redis: node redis-exporter.mjs --redis.address=localhost:6379
// Series have the names that Grafana's dashboards for Redis ask for. The password comes from the environment variable
// REDIS_PASSWORD.
// @ts-check
import { connect } from 'node:net'
import { Desc } from 'promhive/client'
import { runExporter } from 'promhive/exporter'

const up = new Desc({ name: 'redis_up', type: 'gauge', help: 'Whether Redis answered.' })
const instance = new Desc({
  name: 'redis_instance_info',
  type: 'info',
  help: 'What the server is.',
  labels: ['redis_version', 'role', 'os'],
})
const keys = new Desc({ name: 'redis_db_keys', type: 'gauge', help: 'Keys by database.', labels: ['db'] })
const expiring = new Desc({
  name: 'redis_db_keys_expiring',
  type: 'gauge',
  help: 'Keys that will expire, by database.',
  labels: ['db'],
})
const calls = new Desc({ name: 'redis_commands_total', type: 'counter', help: 'Calls by command.', labels: ['cmd'] })
const seconds = new Desc({
  name: 'redis_commands_duration_seconds_total',
  type: 'counter',
  help: 'Time spent by command.',
  labels: ['cmd'],
})

/** Fields of INFO that are a series as they are. */
const fields = Object.entries({
  uptime_in_seconds: new Desc({
    name: 'redis_uptime_in_seconds',
    type: 'gauge',
    help: 'Time since the start of the server.',
  }),
  connected_clients: new Desc({ name: 'redis_connected_clients', type: 'gauge', help: 'Clients that are connected.' }),
  blocked_clients: new Desc({
    name: 'redis_blocked_clients',
    type: 'gauge',
    help: 'Clients that wait in a blocking call.',
  }),
  maxclients: new Desc({ name: 'redis_config_maxclients', type: 'gauge', help: 'Clients that may be connected.' }),
  used_memory: new Desc({ name: 'redis_memory_used_bytes', type: 'gauge', help: 'Memory in use.' }),
  maxmemory: new Desc({ name: 'redis_memory_max_bytes', type: 'gauge', help: 'Memory that may be used; 0: any.' }),
  total_connections_received: new Desc({
    name: 'redis_connections_received_total',
    type: 'counter',
    help: 'Connections accepted.',
  }),
  rejected_connections: new Desc({
    name: 'redis_rejected_connections_total',
    type: 'counter',
    help: 'Connections over the limit.',
  }),
  total_commands_processed: new Desc({
    name: 'redis_commands_processed_total',
    type: 'counter',
    help: 'Commands processed.',
  }),
  total_net_input_bytes: new Desc({ name: 'redis_net_input_bytes_total', type: 'counter', help: 'Bytes received.' }),
  total_net_output_bytes: new Desc({ name: 'redis_net_output_bytes_total', type: 'counter', help: 'Bytes sent.' }),
  keyspace_hits: new Desc({ name: 'redis_keyspace_hits_total', type: 'counter', help: 'Look-ups that found a key.' }),
  keyspace_misses: new Desc({
    name: 'redis_keyspace_misses_total',
    type: 'counter',
    help: 'Look-ups that found none.',
  }),
  expired_keys: new Desc({ name: 'redis_expired_keys_total', type: 'counter', help: 'Keys whose time was up.' }),
  evicted_keys: new Desc({
    name: 'redis_evicted_keys_total',
    type: 'counter',
    help: 'Keys removed for want of memory.',
  }),
  connected_slaves: new Desc({ name: 'redis_connected_slaves', type: 'gauge', help: 'Replicas that are connected.' }),
})

/**
 * The text of INFO ALL. @param {string} address  @param {AbortSignal | null} signal
 * @returns {Promise<string>}
 */
function info(address, signal) {
  const [, host = 'localhost', port = '6379'] = /^\[?(.*?)\]?(?::(\d+))?$/.exec(address) ?? []
  const { REDIS_PASSWORD: password = '' } = process.env
  const auth = password === '' ? '' : `*2\r\n$4\r\nAUTH\r\n$${Buffer.byteLength(password)}\r\n${password}\r\n`
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port: Number(port) }, () => socket.write(`${auth}*2\r\n$4\r\nINFO\r\n$3\r\nALL\r\n`))
    signal?.addEventListener('abort', () => socket.destroy(new Error('Redis took too long')))
    let answer = Buffer.alloc(0)
    socket.on('error', reject).on('close', () => reject(new Error('Redis closed the connection')))
    socket.on('data', (part) => {
      answer = Buffer.concat([answer, part])
      const text = answer.toString('latin1')
      const refused = /^-(.*)\r\n/m.exec(text)
      const found = /^\$(\d+)\r\n/m.exec(text)
      if (refused !== null && found === null) reject(new Error(`Redis says: ${refused[1]}`))
      else if (found === null || text.length < found.index + found[0].length + Number(found[1])) return
      else resolve(text.slice(found.index + found[0].length))
      socket.destroy()
    })
  })
}

/**
 * @param {string} address
 * @param {import('promhive/exporter').Logger} logger
 * @returns {import('promhive/client').Collector}
 */
const redis = (address, logger) => ({
  describe: () => [up, instance, keys, expiring, calls, seconds, ...fields.map(([, desc]) => desc)],
  async *collect(signal) {
    const text = await info(address, signal).catch((error) =>
      logger.warn({ address, err: error.message }, 'Redis does not answer'),
    )
    yield up.value(text ? 1 : 0)
    const values = new Map(
      Array.from((text || '').matchAll(/^([^#:\r\n]+):(.*)$/gm), ([, name = '', value = '']) => [name, value]),
    )
    for (const [name, desc] of fields) if (values.has(name)) yield desc.value(Number(values.get(name)))
    for (const [name, value] of values) {
      const part = Object.fromEntries(value.split(',').map((pair) => pair.split('=')))
      if (/^db\d+$/.test(name))
        yield* [keys.value({ db: name }, Number(part.keys)), expiring.value({ db: name }, Number(part.expires))]
      const cmd = /^cmdstat_(.+)/.exec(name)?.[1]
      if (cmd !== undefined)
        yield* [calls.value({ cmd }, Number(part.calls)), seconds.value({ cmd }, Number(part.usec) / 1e6)]
    }
    const { redis_version = '', role = '', os = '' } = Object.fromEntries(values)
    if (text) yield instance.value({ redis_version, role, os }, 1)
  },
})

await runExporter({
  name: 'redis_exporter',
  version: '1.0.0',
  about: 'Metrics of Redis servers.',
  listenAddress: ':9121',
  flags: [
    {
      name: 'redis.address',
      kind: 'text',
      initial: 'localhost:6379',
      help: 'Host and port of the server. Empty: only /probe.',
    },
  ],
  setup: ({ flags, registry, logger }) =>
    flags['redis.address'] === '' || registry.register(redis(flags['redis.address'], logger)),
  probe: ({ target, registry, logger }) => registry.register(redis(target, logger)),
})
