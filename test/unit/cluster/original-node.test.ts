import { expect, it } from 'vitest'
import { findOriginal } from '../../../cluster/generations/original-node.ts'

const generation = { root: 'r', id: 'r', number: 1, servers: [], takeovers: [] }
const at = (node, host) => ({ node, host, port: 7090, version: 1 })
const stored = { generation, own: at(2, 'old'), contacts: [at(1, 'first')] }
const first = { node: 1, contacts: [at(2, 'new')] }

it.each([
  ['at its stored address', { old: { node: 2 } }, 'old'],
  ['at an address that only others know', { first, new: { node: 2 } }, 'new'],
  ['nowhere after a restore', { first }, undefined],
  ['not in another node that has its address', { old: { node: 3 } }, undefined],
  ['not in another hive', { old: { node: 2, generation: { ...generation, root: 'other' } } }, undefined],
])('the original is found %s', async (_, running, expected) => {
  const send = async ({ host }) => {
    if (!(host in running)) throw new Error('connection refused')
    return { greeting: { generation, contacts: [], ...running[host] } }
  }
  expect((await findOriginal(stored, { send }))?.host).toBe(expected)
})
