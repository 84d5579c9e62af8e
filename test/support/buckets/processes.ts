// Real servers with a bucket in a directory, and six old series whose ids are a to f.
import { execFile } from 'node:child_process'
import { mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished } from 'vitest'
import { nodeDisk } from '../../../src/core/ports/node/disk.ts'
import { freePort, until } from '../processes.ts'
import { compressed, encodeV1 } from '../remote-write.ts'
import { program, ServerHome } from '../server.ts'
import { writeBlock } from '../tsdb/blocks.ts'
import { hour } from './history.ts'

export const oldMs = Math.floor(Date.now() / (2 * hour)) * 2 * hour - 12 * hour
export const waitMs = 180_000

export const tool = (...args) => promisify(execFile)(process.execPath, [program, 'tool', ...args])
export const cluster = (...args) => promisify(execFile)(process.execPath, [program, 'cluster', ...args])

export async function nodeOf(launcher, flags = []) {
  const home = new ServerHome({
    config: 'global: { external_labels: { cluster: eu } }\n',
    launcher,
    listen: `127.0.0.1:${await freePort()}`,
    flags: ['--web.enable-remote-write-receiver', '--web.enable-admin-api', ...flags],
  })
  const node = {
    home,
    server: null,
    async start(...extra) {
      await node.server?.stop('SIGTERM', waitMs)
      node.server = await home.start(...extra)
    },
    async delete(id) {
      const response = await fetch(`${node.server.url}/api/v1/admin/tsdb/delete_series?match[]=old{id="${id}"}`, {
        method: 'POST',
      })
      expect([response.status, await response.text()]).toEqual([204, ''])
    },
    ids: async () =>
      (await node.server.query('old', oldMs + 1_000))
        .map(({ metric }) => metric.id)
        .sort()
        .join(''),
    write: (timeMs) =>
      fetch(`${node.server.url}/api/v1/write`, {
        method: 'POST',
        headers: { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' },
        body: compressed(encodeV1([{ labels: [['__name__', 'live']], samples: [[1, timeMs]] }])),
      }).then(
        ({ ok }) => ok,
        () => false,
      ),
  }
  onTestFinished(async () => {
    await node.server?.stop('SIGKILL')
    home.remove()
  })
  return node
}

export function backfill({ home }) {
  mkdirSync(home.dataDirectory, { recursive: true })
  const rows = 'abcdef'.split('').map((id) => ({ labels: { __name__: 'old', id }, samples: [[oldMs, 1]] }))
  writeBlock(nodeDisk(), home.dataDirectory, rows, { minTime: oldMs, maxTime: oldMs + 2 * hour })
}

export function bucketOf(path, name) {
  const directory = join(path, `bucket-${name}`)
  mkdirSync(directory)
  const hasBlock = async () => readdirSync(directory, { recursive: true }).some((file) => file.endsWith('meta.json'))
  return {
    flag: `--objstore.config={ type: FILESYSTEM, config: { directory: ${directory} } }`,
    uploaded: () => until('a block is uploaded', hasBlock, waitMs),
  }
}
